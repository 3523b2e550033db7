import {expect} from 'chai';
import {spawn} from 'node:child_process';
import {fileURLToPath} from 'node:url';

import {closing} from '../support/clients/closing.ts';
import {newCertificate} from '../support/servers/certificate.ts';
import {freePort} from '../support/servers/free-port.ts';
import {startRedis} from '../support/servers/start-redis.ts';
import {until} from '../support/until.ts';

const PROGRAM = fileURLToPath(new URL('workers/debugged.worker.ts', import.meta.url));
const ADDRESS = '127.0.0.1:0';

interface Launch {
  readonly flags: readonly string[];
  readonly env: NodeJS.ProcessEnv;
}

/** Runs the program under a debugger that sees only the main thread, and returns its output. */
async function debug(url: string, {flags, env}: Launch): Promise<string> {
  const child = spawn(process.execPath, [...flags, PROGRAM, url], {env: {...process.env, ...env}});
  using _ = closing(() => child.kill('SIGKILL'));
  let [stdout, stderr] = ['', ''];
  child.stdout.on('data', (text) => (stdout += text));
  child.stderr.on('data', (text) => (stderr += text));
  const address = (): string | undefined => /ws:\S+(?=\s)/.exec(stderr)?.[0];
  await until(() => address() !== undefined);

  const socket = new WebSocket(address() ?? '');
  socket.addEventListener('open', () => {
    socket.send(JSON.stringify({id: 1, method: 'Runtime.runIfWaitingForDebugger'}));
  });
  await until(() => stdout !== '');
  return stdout;
}

describe('a worker thread in a process that has waited for a debugger', () => {
  it('renews locks with --inspect-wait in NODE_OPTIONS', async () => {
    await using server = await startRedis();
    const env = {NODE_OPTIONS: `--inspect-wait=${ADDRESS}`};

    expect(await debug(server.url, {flags: [], env})).to.equal('renewed');
  });

  it('renews locks with --inspect-brk, and trusts the authority that another flag names', async () => {
    await using certificate = await newCertificate();
    const port = await freePort();
    await using _ = await startRedis({args: certificate.serverArgs(port)});
    // Node.js refuses the second flag in the `execArgv` of a thread.
    const flags = [`--inspect-brk=${ADDRESS}`, '--max-old-space-size=512', '--use-system-ca'];
    const env = {SSL_CERT_FILE: certificate.file};

    expect(await debug(`rediss://localhost:${port}`, {flags, env})).to.equal('renewed');
  });
});

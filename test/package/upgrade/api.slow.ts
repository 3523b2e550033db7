import {expect} from 'chai';
import {Redis} from 'ioredis';
import {execFile} from 'node:child_process';
import {join} from 'node:path';
import {promisify} from 'node:util';

import {concurrentTests} from '../../support/concurrent-tests.js';
import type {RedisServer} from '../../support/servers/redis-server.js';
import {startRedis} from '../../support/servers/start-redis.js';
import {COMMAND_LINES} from './support/command-lines.js';
import {programs, type Program} from './support/programs.js';
import {built, releases, TODAY} from './support/releases.js';
import {typeErrors} from './support/types.js';
import {load, type Version} from './support/version.js';

describe('programs for released versions', function () {
  this.timeout(120_000);

  // The newest comes first: where versions differ, it counts.
  const old = releases.toReversed().map((release) => built(release));
  let server: RedisServer | undefined;
  let redis: Redis;
  let today: Version;

  // Each program begins with an empty server.

  before(async () => {
    server = await startRedis();
    redis = new Redis(server.url);
    today = await load(TODAY);
  });

  after(async () => {
    if (server === undefined) return;
    redis.disconnect();
    await server.stop();
  });

  const run = async (program: Program, version: Version): Promise<unknown> => {
    await redis.flushall();
    return program(version, redis);
  };

  for (const [index, {commit}] of releases.toReversed().entries()) {
    it(`still compile: ${commit.slice(0, 7)}`, async () => {
      expect(await typeErrors(old[index]?.folder ?? '', index === 0)).to.equal('');
    });
  }

  for (const [name, program] of Object.entries(programs)) {
    it(`have the same results: ${name}`, async () => {
      const now = await run(program, today);

      for (const {version} of old) {
        const before = await run(program, version).catch(() => undefined);
        if (before === undefined) continue;
        expect(now).to.deep.equal(before);
        return;
      }
      expect.fail('No released version runs this program');
    });
  }

  it('use every option of the command line', async () => {
    const bin = join(old[0]?.folder ?? '', 'dist/cli/bin.js');
    for (const command of ['run', 'elect', 'who', 'list', 'release']) {
      const help = await promisify(execFile)(process.execPath, [bin, command, '--help']);
      const lines = COMMAND_LINES.filter((line) => line.startsWith(command)).join(' ');

      expect(lines.split(' ')).to.include.members(help.stdout.match(/\B--?[a-z][\w-]*/gi) ?? []);
    }
  });

  // Several of the lines try to connect for five seconds.
  const together = concurrentTests({atATime: 2});

  for (const line of COMMAND_LINES) {
    together(`exit with the same code: holdfast ${line}`, async () => {
      const [now, before] = await Promise.all([
        exitCode(line, TODAY),
        exitCode(line, old[0]?.folder ?? ''),
      ]);

      expect(now).to.equal(before);
    });
  }
});

/** Runs a command line with the version in a folder, on a new server. */
async function exitCode(line: string, folder: string): Promise<unknown> {
  await using own = await startRedis();
  const client = new Redis(own.url);
  await client.set('lock:busy', 'somebody else');
  client.disconnect();
  const HOLDFAST = `${process.execPath} ${join(folder, 'dist/cli/bin.js')}`;
  const env = {...process.env, HOLDFAST, REDIS_URLS: own.url};
  return await promisify(execFile)('sh', ['-c', `exec $HOLDFAST ${line}`], {env}).then(
    () => 0,
    ({code, signal}: {code: number | null; signal: string}) => code ?? signal,
  );
}

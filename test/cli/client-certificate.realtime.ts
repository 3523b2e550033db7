import {expect} from 'chai';
import {Redis} from 'ioredis';
import {readFile} from 'node:fs/promises';

import {concurrentTests} from '../support/concurrent-tests.ts';
import {newName} from '../support/names.ts';
import {newCertificate, type Certificate} from '../support/servers/certificate.ts';
import type {RedisServer, StartOptions} from '../support/servers/redis-server.ts';
import {until} from '../support/until.ts';
import {check} from './check/support/check.ts';
import {callMain, COMMAND} from './support/call-main.ts';
import {copiesWithEachClient, PACKAGES, SENTINEL_PACKAGES} from './support/each-client.ts';
import {startWithTls, tlsUrlOf} from './support/tls-servers.ts';

const SETUPS = ['one Redis', 'Sentinel', 'a Cluster', 'several nodes'] as const;

type Setup = (typeof SETUPS)[number];

const packagesFor = (setup: Setup): readonly string[] =>
  setup === 'Sentinel' ? SENTINEL_PACKAGES : PACKAGES;

describe('the command line, with servers that demand a client certificate,', () => {
  const copyWith = copiesWithEachClient();
  const started = new AsyncDisposableStack();
  let certificate: Certificate;
  /** The arguments that name the servers of each setup, and their authority. */
  let argsOf: Readonly<Record<Setup, readonly string[]>>;

  const start = async (options?: StartOptions): Promise<RedisServer> =>
    started.use(await startWithTls(certificate, options));

  async function startCluster(): Promise<RedisServer> {
    const server = await start({config: 'cluster-enabled yes\ncluster-announce-ip 127.0.0.1'});
    const [cert, key] = [await readFile(certificate.file), await readFile(certificate.keyFile)];
    const admin = new Redis(server.port, server.host, {tls: {ca: cert, cert, key}});
    try {
      await admin.call('CLUSTER', 'ADDSLOTS', ...Array.from({length: 16_384}, (_, slot) => slot));
      await until(async () => (await admin.cluster('INFO')).includes('cluster_state:ok'), 10_000);
    } finally {
      admin.disconnect();
    }
    return server;
  }

  before(async () => {
    certificate = started.use(await newCertificate({hosts: 'IP:127.0.0.1', isMutual: true}));
    const [master, ...nodes] = [await start(), await start(), await start(), await start()];
    const config = `sentinel monitor main ${master.host} ${master.port} 1`;
    const {host, port} = await start({config, args: ['--sentinel']});
    const to = (url: string): string[] => ['--redis', url, '--cacert', certificate.file];
    argsOf = {
      'one Redis': to(tlsUrlOf(nodes[0])),
      Sentinel: to(`redis+sentinel://${host}:${port}/main?tls=true&sentinelTls=true`),
      'a Cluster': [...to(tlsUrlOf(await startCluster())), '--cluster'],
      'several nodes': to(nodes.map((node) => tlsUrlOf(node)).join(',')),
    };
  });

  after(() => started.disposeAsync());

  for (const setup of SETUPS) {
    it(`runs a command on ${setup}, and \`check\` reaches all its servers`, async () => {
      const args = [...argsOf[setup], '--cert', certificate.file, '--key', certificate.keyFile];

      for (const name of packagesFor(setup)) {
        const one = await callMain(
          [],
          ['run', newName(), ...args, '--', ...COMMAND],
          copyWith(name),
        );
        const {levels} = await check([], args, copyWith(name));

        expect(one, `${name}: ${one.stderr}`).to.include({code: 0, hasRun: true});
        expect(levels, name).to.include({locks: 'ok', notifications: 'ok', version: 'ok'});
        expect(levels['reach'], name).to.not.equal('unknown');
      }
    });
  }

  it('says that Redis refuses the certificate of another authority', async () => {
    await using other = await newCertificate();
    const args = ['list', ...argsOf['one Redis'], '--cert', other.file, '--key', other.keyFile];

    for (const name of PACKAGES) {
      const {code, stderr} = await callMain([], args, copyWith(name));

      expect(stderr, name).to.contain('refuse the client certificate of --cert');
      expect(code).to.equal(69);
    }
  });

  describe('asks for the certificate', () => {
    // In some of these tests, the command line tries to connect for five seconds.
    const together = concurrentTests();

    for (const setup of SETUPS) {
      together(`of ${setup}`, async () => {
        const all = await Promise.all(
          packagesFor(setup).map((name) =>
            callMain([], ['list', ...argsOf[setup]], copyWith(name)),
          ),
        );

        for (const {code, stderr} of all) {
          expect(stderr, stderr).to.match(/client certificate.*--cert.*--key/);
          expect(stderr).to.not.contain('SSL routines');
          expect(code).to.equal(69);
        }
      });
    }
  });
});

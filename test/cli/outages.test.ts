import {EXIT} from '#internal/cli/exit.js';
import {main} from '#internal/cli/main.js';
import {expect} from 'chai';
import {Redis} from 'ioredis';

import {newName} from '../support/names.js';
import {at} from '../support/nodes.js';
import {ownServersOnly} from '../support/servers/own-servers-only.js';
import type {RedisServer} from '../support/servers/redis-server.js';
import {startRedisNodes} from '../support/servers/start-redis-nodes.js';
import {startRedis} from '../support/servers/start-redis.js';
import {until} from '../support/until.js';
import {fakeContext} from './support/fake-context.js';
import {holdfast} from './support/holdfast.js';

describe('the command line, when Redis cannot be used,', function () {
  this.timeout(30_000);

  let server: RedisServer;
  let redis: Redis;
  const name = newName();

  before(ownServersOnly);

  before(async () => {
    server = await startRedis({args: ['--lua-time-limit', '50']});
    redis = new Redis(server.url);
    await redis.call(
      'ACL',
      'SETUSER',
      'limited',
      'on',
      '>secret',
      '~*',
      '&*',
      '+@connection',
      '+info',
    );
    // A lock that somebody holds, and that must never be reported as free.
    await redis.set(`lock:${name}`, 'somebody');
  });

  after(async () => {
    redis?.disconnect();
    await server?.stop();
  });

  /** The exit codes of all commands, and what they have printed. */
  async function outcomes(url: string, reading = true): Promise<readonly (readonly unknown[])[]> {
    const commands = [
      ['run', name, '--', 'echo', 'ran'],
      ['run', name, '--no-wait', '-E', '0', '--', 'echo', 'ran'],
      ['elect', name, '--', 'echo', 'ran'],
      ['release', name, '--force'],
      ...(reading ? [['who', name], ['list']] : []),
    ];
    return Promise.all(
      commands.map(async (args) => {
        const context = fakeContext({...process.env, REDIS_URLS: url});
        return [args[0], await main(args, context), context.said.stdout, context.said.stderr];
      }),
    );
  }

  async function expectAll(url: string, code: number, why: string, reading = true): Promise<void> {
    for (const [command, actual, stdout, stderr] of await outcomes(url, reading)) {
      expect([command, actual, stdout]).to.deep.equal([command, code, '']);
      expect(stderr)
        .to.contain(why)
        .and.not.match(/secret|\n {4}at /);
    }
  }

  const urlOf = (user: string, path = ''): string =>
    `redis://${user}127.0.0.1:${server.port}${path}`;

  it('exits with 69 when the connection is refused', () =>
    expectAll('redis://:secret@127.0.0.1:1', EXIT.unavailable, 'ECONNREFUSED'));

  it('exits with 69 when the password is wrong', () =>
    expectAll(urlOf('limited:not-secret@'), EXIT.unavailable, 'WRONGPASS'));

  it('exits with 69 when the user lacks permissions', () =>
    expectAll(urlOf('limited:secret@'), EXIT.unavailable, 'NOPERM'));

  it('exits with 64 when the server does not have the database, and uses no other', async () => {
    await expectAll(urlOf('', '/99'), EXIT.usage, 'DB index is out of range');

    expect(await redis.dbsize()).to.equal(1);
  });

  it('exits with 64 when the database is not a number', () =>
    expectAll(urlOf('', '/abc'), EXIT.usage, 'Expected the URL'));

  it('exits with 69 when the server is a replica, which cannot be written to', async () => {
    await using replica = await startRedis({args: ['--replicaof', '127.0.0.1', `${server.port}`]});
    const client = new Redis(replica.url);
    await until(async () => (await client.exists(`lock:${name}`)) === 1, 10_000);
    client.disconnect();

    await expectAll(replica.url, EXIT.unavailable, 'READONLY', false);
  });

  it('exits with 69 while the server is busy with a script', async () => {
    const script = redis.eval('while true do end', 0).catch(() => {});
    const other = new Redis(server.url, {enableReadyCheck: false});
    await until(() =>
      other.get('x').then(
        () => false,
        (error: Error) => error.message.startsWith('BUSY'),
      ),
    );

    await expectAll(server.url, EXIT.unavailable, 'BUSY');

    await other.script('KILL');
    await script;
    other.disconnect();
  });

  it('says so while a command runs, and not with --quiet', async () => {
    const runs = [[], ['--quiet']].map((options) =>
      holdfast([server.url], ['run', newName(), ...options, '--', 'sh', '-c', 'echo on; read _']),
    );
    await until(() => runs.every(({stdout}) => stdout === 'on\n'), 30_000);
    await server.pause();
    await until(() => runs.some(({stderr}) => stderr !== ''), 10_000);
    await server.resume();
    for (const {child} of runs) child.stdin.end('\n');

    expect(await Promise.all(runs.map(({ended}) => ended))).to.deep.equal([0, 0]);
    const [loud, quiet] = runs.map(({stderr}) => stderr);
    expect(loud).to.match(/^holdfast: Cannot reach Redis .+\n$/);
    expect(quiet).to.equal('');
  });

  it('does not wait for one of three servers that accepts connections and never replies', async () => {
    const servers = await startRedisNodes(3);
    await at(servers, 1).pause();
    const context = fakeContext({REDIS_URLS: servers.map(({url}) => url).join(',')});
    const startedAt = performance.now();

    const codes = [
      await main(['run', name, '--', 'true'], context),
      await main(['who', name], context),
    ];
    const tookMs = performance.now() - startedAt;
    await Promise.all(servers.map((each) => each.stop()));

    expect(codes).to.deep.equal([EXIT.ok, EXIT.free]);
    expect(tookMs).to.be.below(3000);
  });
});

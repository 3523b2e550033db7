import {expect} from 'chai';
import {Redlock} from '../../src/redlock/index.ts';
import {Machine, type MemoryRedis} from '../../src/testing/index.ts';
import {globSync, readFileSync} from 'node:fs';
import {inspect} from 'node:util';

import {REWORDINGS} from '../../src/redlock/advice.ts';
import {MemoryNodes} from '../support/memory-nodes.ts';
import {at, Nodes} from '../support/nodes.ts';
import {rejectionOf} from '../support/rejection.ts';
import {freezeFor} from './support/freeze.ts';

const ONLY_OF_LOCKER =
  /`timeoutMs`|ttlMs|keepAlive|reentrant|`locker\.|lock\.guard|new Locker|key prefix|longer (?:TTL|timeout)|the timeout|to the locker/;

describe('the errors of holdfast/redlock advise only what it has,', () => {
  const nodes = new MemoryNodes();
  let redis: MemoryRedis;
  let machine: Machine;
  let redlock: Redlock;
  let emitted: Error[];

  function create(client: ConstructorParameters<typeof Redlock>[0]): Redlock {
    return new Redlock(client).on('error', (error: Error) => emitted.push(error));
  }

  beforeEach(() => {
    redis = at(nodes.all, 0);
    machine = new Machine(nodes.clock);
    emitted = [];
    redlock = create([machine.connect(redis)]);
  });

  const acquire = () => redlock.acquire(['a'], 1000);
  const refusedWith = (message: string) => () =>
    create([{send: () => Promise.reject(new Error(message))}]).acquire(['a'], 1000);

  /** By their titles: what fails, and the advice for it. */
  const FAILURES: Readonly<Record<string, readonly [() => Promise<unknown>, string]>> = {
    'for a busy lock': [
      () => redis.send('SET', ['a', 'other', 'PX', '60000']).then(acquire),
      'Raise `retryCount`',
    ],
    'for a nested lock': [() => redlock.using(['a'], 1000, acquire), 'raise `retryCount`'],
    'for a key without a TTL': [
      () => redis.send('SET', ['a', 'other']).then(acquire),
      'give the lock another name. Stop all processes',
    ],
    'after a flush': [
      async () => {
        await redis.send('SET', ['a', 'other', 'PX', '60000']);
        await Promise.all([acquire(), machine.sleep(500).then(() => redis.send('FLUSHALL', []))]);
      },
      'Redis was flushed',
    ],
    'for an expired lock': [
      () => acquire().then((lock) => machine.sleep(2000).then(() => lock.extend(1000))),
      'raise `duration`',
    ],
    'for a blocked routine': [
      () => redlock.using(['a'], 1000, () => freezeFor(2000, machine, nodes.clock)),
      'raise `duration`, or move the work that blocks',
    ],
    'for a routine in an outage': [
      () => redlock.using(['a'], 1000, () => (redis.pause(), machine.sleep(2000))),
      'a longer `duration`',
    ],
    'for a silent Redis': [() => (redis.pause(), acquire()), 'Check that Redis is reachable'],
    'after a restart': [
      () => acquire().then(() => (redis.restart(), redlock.acquire(['b'], 10_000))),
      'raise `retryCount`',
    ],
    'for a key of another type': [refusedWith('WRONGTYPE of a key'), 'give them other names'],
    'for keys in several slots': [refusedWith('CROSSSLOT Keys'), 'before the names of the locks'],
    'for a missing permission': [refusedWith('NOPERM No permissions'), 'holdfast:process:*'],
    'for a forbidden command': [refusedWith('ERR This command is not allowed from script'), 'TIME'],
    'for what is no client': [() => create([{} as never]).acquire(['a'], 1000), 'new Redlock(['],
  };

  for (const [title, [fail, advice]] of Object.entries(FAILURES)) {
    it(title, async () => {
      const error = await nodes.clock.until(rejectionOf(machine.run(fail)));

      const logged = inspect([error, emitted], {depth: 10});
      expect(logged).to.include(advice).and.not.match(ONLY_OF_LOCKER);
    });
  }

  it('because each phrase that it rewords is still in the messages of the locker', () => {
    const source = globSync('src/**/*.ts', {exclude: ['src/redlock/**']})
      .map((file) => readFileSync(file, 'utf8').replaceAll('\\`', '`'))
      .join('\n');

    expect(REWORDINGS.filter(([phrase]) => !source.includes(phrase))).to.deep.equal([]);
  });
});

describe('a Redis user that may use only the keys of its locks', () => {
  it('can lock with holdfast/redlock when it has the keys that the error names', async () => {
    await using nodes = await Nodes.start(1);
    const allow = (...rules: string[]) => nodes.redis(0).call('ACL', 'SETUSER', 'app', ...rules);
    await allow('on', '>secret', '~locks:*', '&*', '+@all');
    const redlock = new Redlock(nodes.connect({username: 'app', password: 'secret'}));
    const lockOnce = () => redlock.using(['locks:wallet:7'], 60_000, () => 'done');

    const {cause} = (await rejectionOf(lockOnce())) as Error;
    const [, patterns = ''] = /`(~.+?)`/.exec(String(cause)) ?? [];
    await allow(...patterns.replaceAll('<prefix>', 'locks:').split(' '));

    expect(patterns).to.equal('~<prefix>* ~{<prefix>* ~holdfast:process:*');
    expect(await lockOnce()).to.equal('done');
  });
});

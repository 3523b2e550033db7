import {expect} from 'chai';
import {Locker, type SupportedClient} from '../../src/index.ts';
import {LeaderElection} from '../../src/election/index.ts';
import Redlock from '../../src/redlock/index.ts';
import {MemoryRedis} from '../../src/testing/index.ts';
import * as utilities from '../../src/utilities/index.ts';

import {rejectionOf} from '../support/rejection.ts';

interface Given {
  readonly locker: Locker;
  readonly redis: MemoryRedis & SupportedClient;
}

type Use = (ms: never, given: Given) => Promise<unknown>;

const NOTHING = (): void => {};
const LIMIT = {limit: 5, windowMs: 60_000};

const ofLocker =
  (name: string): Use =>
  async (ms, {redis}) => {
    await using locker = new Locker(redis, {ttlMs: 60_000, [name]: ms});
    await locker.using('a', NOTHING);
  };
const ofLock =
  (name: string): Use =>
  (ms, {locker}) =>
    locker.using('a', {[name]: ms}, NOTHING);
const ofElection =
  (name: string): Use =>
  async (ms, {locker}) => {
    const options = {ttlMs: 60_000, isHealthy: () => true, [name]: ms};
    for await (const term of new LeaderElection(locker, 'a', options).terms()) return term.fence;
    return expect.fail('no term');
  };

const each = (owner: string, names: string, use: (name: string) => Use): [string, Use][] =>
  names.split(' ').map((name) => [`${name} of ${owner}`, use(name)]);

const HOLD = 'ttlMs maxHoldMs lockDelayMs timeoutMs';

/** Each option and argument that is a time. */
const USES: Record<string, Use> = {
  ...Object.fromEntries([
    ...each('a locker', `${HOLD} nodeTimeoutMs stallMs recoveryPauseMs`, ofLocker),
    ...each('a lock', `${HOLD} holdAtLeastMs`, ofLock),
    ...each('an election', 'ttlMs headStartMs resignGraceMs pauseMs', ofElection),
    ...each('an election', 'healthEveryMs healthTimeoutMs', ofElection),
  ]),
  tryAcquire: (timeoutMs, {locker}) => locker.tryAcquire('a', {timeoutMs}),
  extend: (ms, {locker}) => locker.using('a', (lock) => lock.extend(ms)),
  detach: async (ms, {locker}) => (await locker.acquire('a')).detach(ms),
  keepMs: (keepMs, {locker}) => locker.once('a', () => 1, {keepMs}),
  'keepMs as a function': (ms, {locker}) => locker.once('a', () => 1, {keepMs: () => ms}),
  runIfDue: (ms, {locker}) => locker.runIfDue('a', {windowMs: ms, maxHoldMs: ms}, NOTHING),
  close: (waitMs, {locker}) => locker.close({waitMs}),
  rateLimit: (windowMs, {locker}) => locker.rateLimit('a', {limit: 5, windowMs}).wait(),
  'rate.wait': (timeoutMs, {locker}) => locker.rateLimit('a', LIMIT).wait({timeoutMs}),
  'rate.pause': (ms, {locker}) => locker.rateLimit('a', LIMIT).pause(ms),
  'rate.setRemaining': (ms, {locker}) => locker.rateLimit('a', LIMIT).setRemaining(1, ms),
  'holdfast/redlock': (ms, {redis}) => new Redlock([redis]).using(['a'], ms, NOTHING),
  acquireLockWithInfo: (ms, {redis}) => utilities.acquireLockWithInfo(redis, 'a', 't', ms),
  extendLock: (ms, {redis}) => utilities.extendLock(redis, 'a', 't', ms),
  compareAndSwap: (ttlMs, {redis}) => utilities.compareAndSwap(redis, 'a', null, 'b', {ttlMs}),
  setIfNotExistsWithTTL: (ms, {redis}) => utilities.setIfNotExistsWithTTL(redis, 'a', 'b', ms),
  getOrSet: (ms, {redis}) => utilities.getOrSet(redis, 'a', 'b', ms),
  slidingWindowRateLimit: (windowMs, {redis}) =>
    utilities.slidingWindowRateLimit(redis, 'a', {limit: 5, windowMs}),
};

describe('a time', () => {
  let given: Given;
  let sent: string[];

  beforeEach(() => {
    const redis = new MemoryRedis();
    const send = redis.send.bind(redis);
    sent = [];
    redis.send = (command, args) => (sent.push(...args.slice(1)), send(command, args));
    given = {locker: new Locker(redis), redis};
  });

  afterEach(() => given.locker.close({waitMs: 0}));

  for (const [title, use] of Object.entries(USES)) {
    it(`may have a fraction, which Redis does not get: ${title}`, async () => {
      await use(5000.375 as never, given);

      expect(sent.filter((arg) => /\d\.375/.test(arg))).to.deep.equal([]);
    });

    it(`gets advice if it is a Temporal.Duration: ${title}`, async () => {
      const duration = Temporal.Duration.from({seconds: 5}) as never;

      const error = await rejectionOf(Promise.try(() => use(duration, given)));

      expect(error).to.be.instanceOf(TypeError);
      expect(String(error)).to.include("`duration.total('milliseconds')`");
    });
  }

  it('means the same as its clean form, if a calculation has left a trace', async () => {
    await given.locker.rateLimit('a', {limit: 5, windowMs: 3_960_000}).wait();

    const rate = given.locker.rateLimit('a', {limit: 5, windowMs: 1.1 * 3_600_000});

    expect(await rate.inspect()).to.include({used: 1});
  });

  it('below a millisecond does not become 0, which would mean not to wait', async () => {
    await given.locker.acquire('a');

    const error = await rejectionOf(given.locker.acquire('a', {timeoutMs: 0.2}));

    expect(error).to.include({code: 'ERR_LOCK_TIMEOUT', timeoutMs: 1});
  });
});

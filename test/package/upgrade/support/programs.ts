import {metrics, trace} from '@opentelemetry/api';
import type * as holdfast from 'holdfast';
import type {Clocks, DetachedLock, LockEvents} from 'holdfast';
import type * as election from 'holdfast/election';
import type * as redlock from 'holdfast/redlock';
import type {Redis} from 'ioredis';
import {subscribe} from 'node:diagnostics_channel';

import {expectRejection, rejectionOf} from '../../../support/rejection.js';
import {until} from '../../../support/until.js';
import type {Version} from './version.js';

/** Uses a part of the library, and returns what a user would notice if it changed. */
export type Program = (version: Version, redis: Redis) => Promise<unknown>;

const clocks: Clocks = {monotonic: () => performance.now(), wall: () => Date.now()};

/** What programs find out about an error. */
async function errorOf(promise: Promise<unknown>): Promise<unknown> {
  const {name, code, resources} = (await rejectionOf(promise)) as Error & Record<string, unknown>;
  return {name, code, resources};
}

/** Programs for all that was ever released: every class, option, event and error. */
export const programs: Readonly<Record<string, Program>> = {
  'all options of a locker': async ({Locker}, redis) => {
    await using locker = new Locker(redis, {
      ttlMs: 5000,
      keepAlive: true,
      maxHoldMs: 60_000,
      lockDelayMs: 0,
      label: 'cron',
      confirmRelease: true,
      timeoutMs: 3000,
      quorum: 1,
      keyPrefix: 'mine:',
      nodeTimeoutMs: 500,
      stallMs: 30_000,
      releaseOnExit: true,
      clocks,
      random: Math.random,
    });
    const lock = await locker.acquire('a');
    return [locker.ttlMs, lock.token === (await redis.get('mine:a'))];
  },

  'all options of a lock': async ({Locker}, redis) => {
    await using locker = new Locker(redis);
    const {signal} = new AbortController();
    const hold = {ttlMs: 60_000, maxHoldMs: 60_000, lockDelayMs: 100, label: 'cron'};
    const rest = {keepAlive: false, confirmRelease: false, holdAtLeastMs: 60_000, signal};
    const lock = await locker.acquire('a', {...hold, ...rest, mode: 'exclusive', timeoutMs: 1000});
    await lock.release();
    return [await locker.tryAcquire('a', {...hold, ...rest, mode: 'exclusive'})];
  },

  'a lock': async ({Locker}, redis) => {
    await using locker = new Locker(redis);
    await using lock = await locker.acquire(['a', 'b'], {ttlMs: 60_000});
    lock.assertHeld();
    const {isHeld, remainingMs} = lock;
    await lock.extend(600_000);
    const isExtended = lock.remainingMs > remainingMs;
    await lock.announce('here');
    const {resources, fences, signal} = lock;
    const isReleased = await lock.release();
    return [isHeld, isExtended, resources, [...fences.keys()], isReleased, signal.aborted];
  },

  'a guard': async ({Locker}, redis) => {
    await using locker = new Locker(redis);
    const {guard} = await locker.acquire('a');
    const replies = await guard.run([
      ['SET', 'guarded', 5],
      ['INCR', 'guarded'],
    ]);
    const script = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
    return [replies, await guard.eval(script, {keys: ['guarded'], args: [1]})];
  },

  'a lock that a worker thread extends': async ({Locker}, redis) => {
    await using locker = new Locker(redis, {keepAlive: 'worker'});
    return (await locker.acquire('a')).isHeld;
  },

  'a lock that is handed on': async ({Locker}, redis) => {
    await using locker = new Locker(redis);
    const lock = await locker.acquire('a');
    const detached = JSON.parse(JSON.stringify(await lock.detach(60_000))) as DetachedLock;
    const adopted = await locker.adopt(detached, {label: 'job'});
    return [Object.keys(detached), adopted.isHeld, await errorOf(locker.adopt(detached))];
  },

  'a lock that is stolen': async ({Locker}, redis) => {
    await using locker = new Locker(redis);
    await using other = new Locker(redis);
    const {signal} = await locker.acquire('a');
    const lock = await other.steal('a', {ttlMs: 60_000, label: 'newest'});
    await until(() => signal.aborted);
    const {name, isStolen} = signal.reason as holdfast.LockLostError;
    return [lock.isHeld, name, isStolen];
  },

  'critical sections': async ({Locker}, redis) => {
    await using locker = new Locker(redis);
    await using other = new Locker(redis);
    const add = locker.wrap(
      (a: number) => `a${a}`,
      async (a: number, b: number) => a + b,
      {ttlMs: 5000},
    );
    return [
      await locker.using('a', () => other.using('a', {ifBusy: 'skip'}, () => 1)),
      await locker.using('a', {reentrant: true, ifBusy: 'wait'}, () =>
        locker.using('a', {reentrant: true}, () => 2),
      ),
      await errorOf(locker.using('a', {reentrant: true}, () => locker.using('a', () => 3))),
      await add(1, 2),
    ];
  },

  'a method that is locked': async ({Locker}, redis) => {
    await using locker = new Locker(redis);
    class Report {
      @locker.locked('a', {ttlMs: 5000})
      async build(pages: number): Promise<number> {
        return pages + 1;
      }
    }
    return await new Report().build(1);
  },

  'a method whose locker is injected': async ({Locker, locked}, redis) => {
    class Report {
      constructor(readonly locker: holdfast.Locker) {}

      @locked((self: Report) => self.locker, 'a', {ttlMs: 5000})
      async build(pages: number): Promise<number> {
        return pages + 1;
      }
    }
    await using locker = new Locker(redis);
    return await new Report(locker).build(1);
  },

  'a semaphore': async ({Locker}, redis) => {
    await using locker = new Locker(redis);
    const semaphore = locker.semaphore('a', {permits: 2});
    const permit = await semaphore.acquire({timeoutMs: 1000, ttlMs: 5000});
    const {permits, holders, waiters} = await semaphore.inspect();
    const isHeld = await semaphore.using({ifBusy: 'skip'}, (own) => own.isHeld);
    await semaphore.tryAcquire();
    return [permits, holders.length, waiters, isHeld, permit.isHeld, await semaphore.tryAcquire()];
  },

  'several permits of one caller': async ({Locker}, redis) => {
    await using locker = new Locker(redis);
    const semaphore = locker.semaphore('a', {permits: 3});
    await semaphore.acquire({permits: 2});
    const {holders} = await semaphore.inspect();
    const skipped = await semaphore.using({permits: 2, ifBusy: () => 'busy' as const}, () => 1);
    return [holders.map(({permits}) => permits), skipped, (await semaphore.tryAcquire())?.isHeld];
  },

  'a rate limit': async ({Locker, RateLimitTimeoutError}, redis) => {
    await using locker = new Locker(redis);
    const seen: unknown[] = [];
    const names = ['rateLimit:waiting', 'rateLimit:started', 'rateLimit:failed'] as const;
    for (const name of names) {
      locker.on(name, (event) => seen.push([name, event.resources, event.cost]));
    }
    const rateLimit = locker.rateLimit('a', {limit: 3, windowMs: 60_000});
    const {signal} = new AbortController();
    await rateLimit.wait({cost: 1, timeoutMs: 1000, signal});
    const {used, waitMs} = await rateLimit.inspect();
    const result = await rateLimit.wrap(async (text: string) => text, {cost: 1})('b');
    const {allowed: isStarted, retryAfterMs} = await rateLimit.tryStart({cost: 1});
    const started = {allowed: isStarted, retryAfterMs};
    const refused = await rateLimit.tryStart();
    const error = (await rejectionOf(rateLimit.wait({timeoutMs: 100}))) as Error;
    const other = locker.rateLimit('b', {limit: 3, windowMs: 60_000});
    await other.pause(60_000);
    const {allowed} = await other.tryStart();
    const isLate = error instanceof RateLimitTimeoutError && error.retryAfterMs > 100;
    return [
      [used, waitMs, result, started, refused.allowed, refused.retryAfterMs > 0, allowed],
      [isLate, error.name],
      seen,
    ];
  },

  'a result that is shared': async ({Locker}, redis) => {
    await using locker = new Locker(redis);
    const options = {
      keepMs: 60_000,
      timeoutMs: 2000,
      ttlMs: 2000,
      label: 'once',
      signal: new AbortController().signal,
      serialize: (date: Date) => date.toISOString(),
      parse: (text: string) => new Date(text),
    };
    const results = [
      await locker.once('a', () => new Date(7), options),
      await locker.once('a', () => new Date(8), options),
    ];
    await locker.forget('a');
    return [...results, await locker.once('a', () => new Date(9), options)];
  },

  inspection: async ({Locker}, redis) => {
    await using locker = new Locker(redis, {label: 'cron'});
    await using other = new Locker(redis);
    const lock = await locker.acquire('a');
    await lock.announce('here');
    const {resource, isHeld, holder, token, fence, remainingMs, waiters, value, nodes} =
      await other.inspect('a');
    const isSame = [token === lock.token, fence === lock.fence, nodes[0]?.token === token];
    const {label, pid, host} = holder ?? {};
    const names: string[] = [];
    for await (const each of other.list({prefix: 'a'})) names.push(each.resource);
    const seen = [];
    for await (const info of other.watch('a', {signal: new AbortController().signal})) {
      seen.push(info.isHeld);
      if (!info.isHeld) break;
      await other.forceRelease('a', {token: lock.token});
    }
    await until(() => lock.signal.aborted);
    const lost = await errorOf(Promise.reject(lock.signal.reason as Error));
    return [
      resource,
      isHeld,
      remainingMs > 0,
      waiters,
      value,
      isSame,
      label,
      pid,
      host,
      names,
      seen,
      lost,
    ];
  },

  events: async ({Locker}, redis) => {
    await using locker = new Locker(redis, {label: 'cron'});
    const seen: Record<string, unknown> = {};
    const published = new Set<string>();
    const names: (keyof LockEvents)[] = ['acquired', 'failed', 'extended', 'released', 'lost'];
    for (const name of names) {
      const onMessage = (): unknown => published.add(name);
      subscribe(`holdfast:${name}`, onMessage);
      locker.on(name, (event) => (seen[name] = [Object.keys(event).toSorted(), event.label]));
    }
    const lock = await locker.acquire('a');
    await lock.extend();
    await expectRejection(locker.acquire('a', {timeoutMs: 50}), 'LockTimeoutError');
    await lock.release();
    await locker.acquire('b');
    await locker.forceRelease('b');
    await until(() => seen['lost'] !== undefined);
    return [seen, published.size];
  },

  'events of those who wait': async ({Locker}, redis) => {
    await using locker = new Locker(redis);
    const seen: unknown[] = [];
    locker.on('waiting', ({id, resources}) => seen.push(['waiting', typeof id, resources]));
    locker.on('waited', ({id, resources}) => seen.push(['waited', typeof id, resources]));
    await locker.acquire('a');
    await expectRejection(locker.acquire('a', {timeoutMs: 50}), 'LockTimeoutError');
    return seen;
  },

  'a locker that is closed while a lock is held': async ({Locker}, redis) => {
    const locker = new Locker(redis, {replicas: 0});
    const lock = await locker.acquire('a');
    const closing = locker.close({waitMs: 10_000});
    const isHeld = [lock.isHeld, await lock.release()];
    await closing;
    return isHeld;
  },

  errors: async ({Locker, ...version}, redis) => {
    await using locker = new Locker(redis, {timeoutMs: 200});
    await using other = new Locker(redis);
    await other.acquire('held');
    await redis.rpush('lock:list', 'x');
    const failed = (await rejectionOf(locker.acquire('list'))) as holdfast.QuorumError;
    const [node] = failed.nodeErrors;
    const closed = new Locker(redis);
    await closed.close();
    const made = [
      new version.LockTimeoutError(['a'], 1, 'somebody'),
      new version.LockLostError(['a'], 'why', {cause: 1}),
      new version.NodeError(0, 'cause', 'CODE'),
      new version.QuorumError(['a'], 'Could not', [], 1),
      new version.SelfDeadlockError(['a']),
      new version.LockerClosedError(),
    ];
    return [
      await errorOf(locker.acquire('held')),
      await errorOf(locker.acquire('list')),
      [failed instanceof version.QuorumError, node?.node, node?.replyCode, node?.code],
      await errorOf(closed.acquire('a')),
      await errorOf(locker.acquire('')),
      await errorOf(locker.acquire('a', {signal: AbortSignal.abort(new SyntaxError('mine'))})),
      made.map((error) => [error instanceof version.HoldfastError, error.name, error.code]),
    ];
  },

  'a client of one’s own': async ({Locker}, redis) => {
    const client: holdfast.RedisClient = {
      send: (command, args) => redis.call(command, args),
      subscribe: () => ({ready: Promise.resolve(), unsubscribe: () => {}}),
      scan: async function* (prefix) {
        yield await redis.keys(`${prefix}*`);
      },
      isCluster: false,
      keyPrefix: '',
      warnings: [],
      onSilence: () => {},
      connecting: () => undefined,
    };
    await using locker = new Locker([client]);
    await locker.acquire('a');
    for await (const {resource} of locker.list({prefix: 'a'})) return resource;
    return undefined;
  },

  'an election': async ({Locker, LeaderElection}, redis) => {
    await using locker = new Locker(redis);
    const candidate = new LeaderElection(locker, 'a', {
      id: 'web-1',
      ttlMs: 5000,
      keepAlive: true,
      headStartMs: 500,
      resignGraceMs: 1000,
      pauseMs: 10,
      isHealthy: (signal) => !signal.aborted,
      healthEveryMs: 500,
      healthTimeoutMs: 500,
      onError: () => {},
    });
    const stop = new AbortController();
    const seen: unknown[] = [candidate.name, candidate.id.startsWith('web-1')];
    await candidate.run(
      async (term) => {
        term.assertLeader();
        await term.proclaim('here');
        const leader = await candidate.leader();
        seen.push(term.isLeader, term.remainingMs > 0, term.id === candidate.id);
        seen.push(leader?.id === term.id, leader?.fence === term.fence, leader?.value);
        for await (const {fence} of candidate.observe({signal: stop.signal})) {
          seen.push(fence === term.fence);
          break;
        }
        void term.resign();
        const {
          name,
          code,
          election: of,
          ending,
        } = term.signal.reason as election.LeadershipEndedError;
        seen.push(name, code, of, ending);
        stop.abort();
      },
      {signal: stop.signal},
    );
    for await (const {isLeader} of new LeaderElection(locker, 'b').terms())
      return [...seen, isLeader];
    return undefined;
  },

  'the events of a candidate': async ({Locker, LeaderElection}, redis) => {
    await using locker = new Locker(redis);
    const candidate = new LeaderElection(locker, 'a', {id: 'web-1', pauseMs: 10});
    const seen: unknown[] = [];
    candidate.on('failed', ({election: of, error}) => seen.push(['failed', of, String(error)]));
    candidate.on('stopped', ({election: of, id}) => seen.push(['stopped', of, id.slice(0, 5)]));
    const campaign = candidate.run(() => Promise.reject(new SyntaxError('mine')));
    return [String(await rejectionOf(campaign)), ...seen];
  },

  'the instrumentation': async ({Locker, HoldfastInstrumentation}, redis) => {
    await using locker = new Locker(redis);
    const spans: string[] = [];
    const tracer = trace.getTracer('none');
    const instrumentation = new HoldfastInstrumentation({
      enabled: false,
      metricAttributes: ({resources}) => ({kind: resources[0] ?? ''}),
      rateLimitAttributes: ({resources}) => ({kind: resources[0] ?? ''}),
    });
    instrumentation.setTracerProvider({
      getTracer: () => ({
        startSpan: (name, ...rest) => (spans.push(name), tracer.startSpan(name, ...rest)),
        startActiveSpan: tracer.startActiveSpan.bind(tracer),
      }),
    });
    instrumentation.setMeterProvider(metrics.getMeterProvider());
    instrumentation.setConfig(instrumentation.getConfig());
    instrumentation.enable();
    await locker.using('a', () => {});
    instrumentation.disable();
    return [instrumentation.instrumentationName, spans.toSorted()];
  },

  Redlock: async ({Redlock}, redis) => {
    const settings = {
      driftFactor: 0.01,
      retryCount: 0,
      retryDelay: 100,
      retryJitter: 10,
      automaticExtensionThreshold: 500,
    };
    const instance = new Redlock([redis], settings);
    const errors: unknown[] = [];
    instance.on('error', (error) => errors.push(error));
    const lock = await instance.acquire(['a'], 5000, {retryCount: 1});
    const isStored = lock.value === (await redis.get('a'));
    const busy = (await rejectionOf(instance.acquire(['a'], 5000))) as redlock.ExecutionError;
    const {membershipSize, quorumSize, votesFor, votesAgainst} = (await busy.attempts[0]) ?? {};
    const [against] = votesAgainst?.values() ?? [];
    const extended = await instance.extend(await lock.extend(6000), 7000);
    const {attempts} = await extended.release();
    return [
      instance.settings,
      [lock.resources, isStored, lock.expiration > Date.now(), lock.redlock === instance],
      [busy.name, busy.code, against?.name, membershipSize, quorumSize, votesFor?.size],
      [errors.length > 0, attempts.length],
      await instance.using(['a'], 5000, (signal, {lock: own}) => [signal.error, own.resources]),
      await instance.using(['a'], 5000, settings, async () => 1),
    ];
  },

  'nodes in memory': async ({Locker, VirtualClock, MemoryRedis, Machine, SkewedClock}) => {
    using clock = new VirtualClock({startAt: 1000}).install();
    const node = new MemoryRedis({clock});
    const machine = new Machine(clock, {rate: 1, aheadMs: 5});
    const conditions = {delayMs: 1, lossRate: 0, duplicateRate: 0, isUnordered: false};
    const link = machine.connect(node, {requests: conditions, replies: {}, random: Math.random});
    const locker = new Locker(link, {clocks: machine.clocks, ttlMs: 2000});
    const lock = await clock.until(machine.run(() => locker.acquire('a')));
    const stored = node.snapshot().get('lock:a')?.value === lock.token;
    const subscription = node.subscribe('channel', () => {});
    await clock.until(subscription.ready);
    const {subscriberCount} = node;
    subscription.unsubscribe();
    link.cut();
    link.mend();
    node.pause();
    node.resume();
    node.kill();
    node.restart({keepData: true});
    const exists = await clock.until(link.send('EXISTS', ['lock:a']));
    node.restart({data: node.snapshot()});
    machine.freeze();
    machine.thaw();
    machine.clocks.step(10);
    await clock.until(Promise.all([machine.sleep(1), clock.sleep(1)]));
    machine.kill();
    await clock.advance(10);
    const skewed = new SkewedClock(clock, {aheadMs: -5});
    return [stored, subscriberCount, exists, clock.wall() - skewed.wall(), machine.isRunning];
  },

  'checks of a client': async ({clientChecks}, redis) => {
    const checks = clientChecks({
      connect: async () => redis.duplicate(),
      disconnect: (client) => client.disconnect(),
      send: (command, ...args) => redis.call(command, args),
    });
    await checks[0]?.run();
    return checks.length > 0;
  },

  utilities: async (version, redis) => {
    const plain = {send: (command: string, args: string[]) => redis.call(command, args)};
    const fenced = new version.FencedResource(redis, 'fenced');
    const manager = new version.ScriptManager(redis);
    manager.register('echo', 'return ARGV[1]');
    await manager.loadAll();
    const bucket = {capacity: 2, refillPerSecond: 1, cost: 1};
    const limited = await version.tokenBucketRateLimit(redis, 'bucket', bucket);
    const window = {windowMs: 60_000, limit: 1, cost: 1};
    const bounds = {min: 0, max: 3};
    return [
      await version.acquireLockWithInfo(redis, 'lock', 'me', 5000),
      await version.extendLock(plain, 'lock', 'me', 9000),
      await version.releaseLock(redis, 'lock', 'me'),
      await version.compareAndSwap(redis, 'cas', null, 'a', {ttlMs: 9000}),
      await version.setIfNotExistsWithTTL(redis, 'set', 'a', 9000),
      await version.getOrSet(redis, 'get', 'a', 9000),
      await version.incrementWithLimit(redis, 'limit', 9, 5),
      await version.counterWithReset(redis, 'count', 1, 0),
      await version.hashIncrWithBounds(redis, 'hash', 'f', 9, bounds),
      await version.hashSetIfGreater(redis, 'hash', 'g', 4),
      {...(await version.hashGetWithDefaults(redis, 'hash', {f: '0', h: 'none'}))},
      await version.circularBufferAdd(redis, 'buffer', 'a', 2),
      await version.listPopWithMinSize(redis, 'buffer', 0),
      [limited.allowed, limited.limit, limited.remaining, limited.retryAfterMs],
      (await version.slidingWindowRateLimit(redis, 'window', window)).allowed,
      [await fenced.write(5, 'five'), await fenced.write(4, 'four'), await fenced.read()],
      [await manager.load('echo'), await manager.exec('echo', ['k'], ['a'])],
      await errorOf(version.getOrSet(redis, 'hash', 'a')),
      version.parseScriptError('FENCE text'),
      Object.keys(version.scripts).length > 0,
    ];
  },

  'a counter with a limit': async ({tryIncrement}, redis) => [
    await tryIncrement(redis, 'a', 3, 5),
    await tryIncrement(redis, 'a', 3, 5),
  ],

  // What was replaced, and is marked as deprecated.

  'the option `fair`': async ({Locker}, redis) => {
    await using locker = new Locker(redis, {fair: true});
    return (await locker.acquire('a')).isHeld;
  },

  'the option `metadata`': async ({Locker}, redis) => {
    await using locker = new Locker(redis, {metadata: false, label: 'cron'});
    await locker.acquire('a');
    const {isHeld, holder} = await locker.inspect('a');
    return [isHeld, holder?.host, holder?.pid, holder?.label];
  },

  'the holder on each node': async ({Locker}, redis) => {
    await using locker = new Locker(redis, {label: 'cron'});
    await locker.acquire('a');
    const {nodes} = await locker.inspect('a');
    const holder = nodes[0]?.holder;
    if (holder === undefined) throw new Error('The node has no holder');
    return [holder.host, holder.pid, holder.label];
  },

  'names that end like keys of the library': async ({Locker}, redis) => {
    await using locker = new Locker(redis);
    const names = ['{a}:queue', '{b}:readers', '{c}:result', '{d}:value'];
    const locks = await Promise.all(names.map((name) => locker.acquire(name)));
    return [locks.map(({isHeld}) => isHeld), await errorOf(locker.acquire('{e}:fence'))];
  },

  'a client with `listen`': async ({Locker}, redis) => {
    const channels: string[] = [];
    const client: holdfast.RedisClient = {
      send: (command, args) => redis.call(command, args),
      listen: (channel) => {
        channels.push(channel);
        return {heard: Promise.resolve(), stop: () => {}};
      },
      hearsSharded: false,
    };
    await using locker = new Locker(client);
    await locker.acquire('a');
    await expectRejection(locker.acquire('a', {timeoutMs: 300}), 'LockTimeoutError');
    if (channels.length === 0) throw new Error('`listen` is not called');
    return true;
  },

  'an election with a locker of one’s own': async ({Locker, LeaderElection}, redis) => {
    await using locker = new Locker(redis);
    const own = {
      acquire: locker.acquire.bind(locker),
      inspect: locker.inspect.bind(locker),
      watch: locker.watch.bind(locker),
    };
    for await (const {isLeader} of new LeaderElection(own, 'a').terms()) return isLeader;
    return undefined;
  },

  'an error for a mock': async ({QuorumError}) => {
    const {name, code, resources, nodeErrors} = new QuorumError(['a'], 'No quorum', []);
    return [name, code, resources, nodeErrors];
  },

  'old names in `holdfast/testing`': async ({VirtualClock, MemoryRedis, Machine}) => {
    using clock = new VirtualClock().install();
    const node = new MemoryRedis({clock});
    const link = new Machine(clock).connect(node);
    const messages: unknown[] = [];
    for (const client of [node, link]) {
      const {heard, stop} = client.listen('channel', (message) => messages.push(message));
      await clock.until(heard);
      await node.send('PUBLISH', ['channel', 'hello']);
      await clock.advance(10);
      stop();
    }
    let isRun = false;
    clock.schedule(5, () => (isRun = true));
    await clock.advance(5);
    return [messages, node.listenerCount, isRun];
  },
};

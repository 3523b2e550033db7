// Lets a `MemoryRedis` run the commands that holdfast sends to an instance of ioredis-mock. The
// `MemoryRedis` has no data of its own: it reads and writes the keys of the mock. So the application
// and holdfast see the same keys, and the mock's `del` and `flushall` reach the locks.

import {IOREDIS_MOCK_HOOK} from '../../common/runtime/ioredis-mock-hook.ts';
import {MemoryRedis} from '../memory-redis.ts';
import {MockEntries, mockClock, type IoredisMock} from './mock-entries.ts';

interface MockServer {
  readonly redis: MemoryRedis;
  readonly entries: MockEntries;
}

/** By the `channels` of a mock, which is the same object for all mocks that share their data. */
const servers = new WeakMap<object, MockServer>();

/**
 * Lets lockers, `holdfast/redlock` and the utilities use instances of the package ioredis-mock as
 * clients. Call it in the setup file of your tests. Like {@link MemoryRedis}, it needs the package
 * `wasmoon-lua5.1`.
 *
 * Locks are stored among the mock's other keys. The options `replicas` and `keepAlive: "worker"`
 * need a real Redis.
 */
export function supportIoredisMock(): void {
  Reflect.set(globalThis, IOREDIS_MOCK_HOOK, clientFor);
}

function clientFor(mock: IoredisMock): Pick<MemoryRedis, 'isOneServer' | 'send' | 'subscribe'> {
  const {redis, entries} = servers.getOrInsertComputed(mock.channels, () => newServer(mock));
  return {
    isOneServer: true,
    send(command, args) {
      entries.use(mock);
      return redis.send(command, args);
    },
    subscribe: (channel, onMessage) => redis.subscribe(channel, onMessage),
  };
}

function newServer(mock: IoredisMock): MockServer {
  const entries = new MockEntries(mock);
  return {entries, redis: new MemoryRedis({clock: mockClock, entries})};
}

import type {Redis} from 'ioredis';

// KEYS: all writes; the writes that a resource accepts that checks fencing tokens; the largest fencing token so far.
const WRITE = `
redis.call('RPUSH', KEYS[1], ARGV[1])
if ARGV[2] == '' then return 0 end
if tonumber(ARGV[2]) < tonumber(redis.call('GET', KEYS[3]) or '0') then return 0 end
redis.call('SET', KEYS[3], ARGV[2])
redis.call('RPUSH', KEYS[2], ARGV[1])
return 1`;

/** The sections that have written to a resource, in order. */
export interface Writes {
  readonly resource: string;
  /** To a resource that accepts every write. */
  readonly unguarded: readonly string[];
  /** To a resource that rejects writes with an older fencing token. */
  readonly guarded: readonly string[];
}

/** Writes to two resources, one of which checks the fencing token. */
export const write = (
  ledger: Redis,
  resource: string,
  section: string,
  fence: number | undefined,
): Promise<unknown> =>
  ledger.eval(WRITE, 3, ...keysOf(resource), section, fence === undefined ? '' : String(fence));

export async function readLedger(ledger: Redis, resources: readonly string[]): Promise<Writes[]> {
  return Promise.all(
    resources.map(async (resource) => {
      const [all, guarded] = keysOf(resource);
      return {
        resource,
        unguarded: await ledger.lrange(all, 0, -1),
        guarded: await ledger.lrange(guarded, 0, -1),
      };
    }),
  );
}

const keysOf = (resource: string): [string, string, string] => [
  `writes:${resource}`,
  `guarded:${resource}`,
  `fence:${resource}`,
];

// Prints `true` if its lock is still held after its event loop was blocked for longer than the TTL: the worker thread works.
const MAIN = `
async function main() {
  await new Promise((resolve) => setTimeout(resolve, Number(process.env.IDLE_MS ?? 0)));
  const redis = new Redis(process.env.REDIS_URL);
  const locker = new Locker(redis, {ttlMs: 2000, keepAlive: 'worker'});
  const lock = await locker.acquire('x');
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3000);
  console.log(lock.isHeld);
  await lock.release();
  await locker.close();
  redis.disconnect();
}
main();
`;

export const WITH_IMPORT: string = `import {Locker} from 'holdfast';\nimport {Redis} from 'ioredis';\n${MAIN}`;

export const WITH_REQUIRE: string = `const {Locker} = require('holdfast');\nconst {Redis} = require('ioredis');\n${MAIN}`;

/** A test for Jest or Vitest, without its imports. */
export const UNIT_TEST: string = `
test('a lock excludes others', async () => {
  const redis = new Redis(process.env.REDIS_URL);
  const locker = new Locker(redis);
  const other = new Locker(redis);
  await locker.using('jest', async (lock) => {
    expect(lock.isHeld).toBe(true);
    await expect(other.acquire('jest', {timeoutMs: 500})).rejects.toThrow(LockTimeoutError);
  });
  await Promise.all([locker.close(), other.close()]);
  redis.disconnect();
});
`;

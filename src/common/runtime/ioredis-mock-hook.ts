/**
 * The global under which `supportIoredisMock` of holdfast/testing stores a function that returns a
 * `RedisClient` for an instance of ioredis-mock. It is a global because a test runner can load
 * holdfast anew after the set-up, as `jest.resetModules()` does.
 */
export const IOREDIS_MOCK_HOOK = 'holdfast:ioredis-mock';

// A developer's shell may name a Redis or a database with real data. The command line, the examples
// and client libraries read such variables, and tests empty the servers that they use.

/** Matches the variables with the address or the login of a server. Upstash also reads `KV_…`. */
const SERVER_VARIABLE = /REDIS|VALKEY|UPSTASH|DATABASE|POSTGRES|MYSQL|MARIADB|^PG|^KV_/;

/** These variables choose which Redis the tests start. */
const TEST_SETTINGS = new Set(['TEST_REDIS', 'TEST_REDIS_IMAGE']);

/**
 * Removes the developer's servers from the environment, so that no child process inherits them.
 * Each program that starts tests or benchmarks must call this function first. A `.worker.ts` file
 * must not call it, because its variables name the servers of its test.
 */
export function removeForeignAddresses(): void {
  for (const name of Object.keys(process.env)) {
    if (SERVER_VARIABLE.test(name) && !TEST_SETTINGS.has(name)) delete process.env[name];
  }
}

// A sweep repeats a test for many cases. `npm test` runs only a sample of the costly sweeps, and
// the variable `SWEEPS=whole` runs all cases, as `npm run test:all` and `npm run test:peers` do.

const areWhole = process.env['SWEEPS'] === 'whole';

/** Returns the cases of a sweep that this run has to test. */
export const sweep = <Case>(
  cases: readonly Case[],
  isInSample: (each: Case, index: number) => boolean,
): readonly Case[] => (areWhole ? cases : cases.filter(isInSample));

/** Returns how many seeds this run has to test: as many as `SEEDS` says, or a third in a sample. */
export const sweepOfSeeds = (count: number): number =>
  Number(process.env['SEEDS'] ?? (areWhole ? count : Math.ceil(count / 3)));

/** The other clients share their adapters with these clients. */
const SAMPLE_OF_CLIENTS = new Set(['ioredis 6', 'redis 6', '@upstash/redis']);

/** Returns the client packages or client libraries that this run has to test. */
export const sweepOfClients = <Client extends {readonly name: string; readonly title?: string}>(
  clients: readonly Client[],
): readonly Client[] => sweep(clients, ({title, name}) => SAMPLE_OF_CLIENTS.has(title ?? name));

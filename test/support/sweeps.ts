// A sweep repeats a test for many cases. With `SWEEPS=sample`, only a sample of the costly sweeps
// runs. The script of `npm test` sets that variable, and `.ci/run` sets it for the upgrade tests.
// Every other command runs all cases. A test that a sample skips counts as pending.

const areWhole = process.env['SWEEPS'] !== 'sample';

/** Returns the cases of a sweep that this run has to test. */
export const sweep = <Case>(
  cases: readonly Case[],
  isInSample: (each: Case, index: number) => boolean,
): readonly Case[] => (areWhole ? cases : cases.filter(isInSample));

/** Returns how many random cases this run has to test: all of them, or a fifth in a sample. */
export const sweepOfRuns = (count: number): number => (areWhole ? count : Math.ceil(count / 5));

/** Like `sweepOfRuns`, for simulations. The variable `SEEDS` replaces their number. */
export const sweepOfSeeds = (count: number): number =>
  Number(process.env['SEEDS'] ?? sweepOfRuns(count));

/**
 * Skips the running test unless sweeps are whole. Use it for a costly scene, if other scenes of the
 * same subject stay in the sample.
 */
export function skipInSample(test: Mocha.Context): void {
  if (!areWhole) test.skip();
}

/** The other clients share their adapters with these clients. */
const SAMPLE_OF_CLIENTS = new Set(['ioredis 6', 'redis 6', '@upstash/redis']);

/** Returns the client packages or client libraries that this run has to test. */
export const sweepOfClients = <Client extends {readonly name: string; readonly title?: string}>(
  clients: readonly Client[],
): readonly Client[] => sweep(clients, ({title, name}) => SAMPLE_OF_CLIENTS.has(title ?? name));

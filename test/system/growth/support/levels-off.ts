import {expect} from 'chai';

const MAX_ROUNDS = 6;

/**
 * Runs rounds until one of them reports nothing that has grown, and fails if there is none. A leak
 * grows in every round. A cache that fills, or a loaded machine, affects only some.
 */
export async function expectToLevelOff(
  round: () => Promise<readonly string[]>,
  maxRounds: number = MAX_ROUNDS,
): Promise<void> {
  const reports: string[] = [];
  while (reports.length < maxRounds) {
    const grown = await round();
    if (grown.length === 0) return;
    reports.push(grown.join(', '));
  }
  expect.fail(`Something has grown in every round: ${reports.join('; ')}`);
}

/** Returns a report for `expectToLevelOff` if something has grown by more than its limit. */
export const over = (limit: number, growth: number, unit: string): readonly string[] =>
  growth > limit ? [`${growth} ${unit}`] : [];

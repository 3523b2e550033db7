import {expect} from 'chai';

/**
 * Expects that each run of some work has ended, and that no two runs have overlapped.
 *
 * @param lines of all processes, with `<work> begins at <time>` and `<work> ends at <time>`.
 */
export function expectOneAtATime(lines: readonly string[], work: string): void {
  const timesOf = (prefix: string): readonly number[] =>
    lines
      .filter((line) => line.startsWith(prefix))
      .map((line) => Date.parse(line.slice(prefix.length)))
      .toSorted((one, other) => one - other);
  const begins = timesOf(`${work} begins at `);
  const ends = timesOf(`${work} ends at `);
  const overlaps = ends.filter((end, run) => end > (begins[run + 1] ?? Infinity)).length;

  expect(begins.length, `runs of ${work}`).to.be.above(1);
  expect({overlaps, unfinished: begins.length - ends.length}, work).to.deep.equal({
    overlaps: 0,
    unfinished: 0,
  });
}

import {read} from '../../support/pages/pages.ts';

const {exports} = JSON.parse(read('package.json')) as {exports: object};

/** The names by which applications import the package, such as `holdfast/testing`. */
export const ENTRIES: readonly string[] = Object.keys(exports)
  .filter((path) => path !== './package.json')
  .map((path) => `holdfast${path.slice(1)}`);

/** A CommonJS program that loads each entry in both ways, and prints each different outcome once. */
export const LOAD_ENTRIES: string = `(async () => {
  const outcomes = new Set();
  for (const entry of ${JSON.stringify(ENTRIES)}) {
    for (const load of [async () => require(entry), () => import(entry)]) {
      outcomes.add(await load().then(() => 'loaded', (error) => error.message));
    }
  }
  console.log([...outcomes].join('\\n'));
})();`;

import {until} from './until.js';

/** The polls are at least 5 ms apart. Time alone would also pass while this process stalls. */
const QUIET_POLLS = 20;

/** Resolves with a number once it is the same for some time. */
export async function atRest(count: () => number | Promise<number>): Promise<number> {
  let last = -1;
  let quietPolls = 0;
  await until(async () => {
    const now = await count();
    quietPolls = now === last ? quietPolls + 1 : 0;
    last = now;
    return quietPolls >= QUIET_POLLS;
  });
  return last;
}

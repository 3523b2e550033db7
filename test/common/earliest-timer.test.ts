import {expect} from 'chai';

import {Clock} from '../../src/common/time/clock.ts';
import {EarliestTimer} from '../../src/common/time/earliest-timer.ts';
import {VirtualClock} from '../../src/testing/index.ts';

/** Uses a timer for some deadlines that are all met, and resolves to how often it fires later. */
async function firingsAfter(uses: number): Promise<number> {
  using time = new VirtualClock().install();
  const clock = new Clock(time);
  let firings = 0;
  const timer = new EarliestTimer(clock, () => (firings += 1));
  for (let use = 0; use < uses; use += 1) {
    timer.fireBy(clock.now() + 500);
    await time.advance(1);
    timer.rest();
  }
  await time.advance(1000);
  return firings;
}

describe('a timer that has no deadline left', () => {
  it('does not wake a quiet process after an acquisition and its release', async () => {
    expect(await firingsAfter(2)).to.equal(0);
  });

  it('stays set for the next deadline in a busy process', async () => {
    expect(await firingsAfter(3)).to.equal(1);
  });
});

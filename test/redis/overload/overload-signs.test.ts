import {expect} from 'chai';
import {OverloadSigns} from '../../../src/redis/node/throttle/overload-signs.ts';
import {Traffic} from '../../../src/redis/node/traffic.ts';

import {Dice} from '../../support/dice.ts';

const FASTEST_MS = 2;

type Reply = readonly [work: number, tookMs: number];

/** A server whose delayed replies come 100 ms apart. */
class Replies {
  readonly traffic = Object.assign(new Traffic(), {fastestMs: FASTEST_MS, repliedAt: 0});
  readonly signs = new OverloadSigns(this.traffic);

  add(...replies: readonly Reply[]): OverloadSigns {
    for (const [work, tookMs] of replies) {
      this.traffic.repliedAt += 100;
      this.signs.delayedReply({load: work, work, tookMs});
    }
    return this.signs;
  }

  /** Returns whether the server counts as overloaded at a prompt reply after so much time. */
  isOverloadedAfter(ms: number): boolean {
    this.traffic.repliedAt += ms;
    return this.signs.isOverloaded;
  }
}

/** Returns replies to work that doubles twice or halves twice. Their times vary by up to 5%. */
function repliesTo(dice: Dice, msOf: (work: number) => number): Reply[] {
  const works = dice.happens(0.5) ? [1, 2, 4] : [4, 2, 1];
  const unit = dice.whole(10, 1000);
  return works.map((work) => [unit * work, msOf(work) * dice.between(0.95, 1.05)]);
}

function itHolds(title: string, check: (dice: Dice, replies: Replies) => void): void {
  it(title, () => {
    for (let seed = 1; seed <= 100; seed += 1) check(new Dice(seed), new Replies());
  });
}

describe('delayed replies', () => {
  itHolds('are an overload for a short time if their time follows the work', (dice, replies) => {
    const unitMs = dice.between(45, 100);

    replies.add(...repliesTo(dice, (work) => work * unitMs));

    expect([1000, 1000].map((ms) => replies.isOverloadedAfter(ms))).to.deep.equal([true, false]);
  });

  itHolds('are no overload any more once their time does not follow the work', (dice, replies) => {
    const distanceMs = dice.between(100, 400);
    replies.add([20, 100], [40, 200]);

    expect(replies.add(...repliesTo(dice, () => distanceMs)).isOverloaded).to.equal(false);
  });

  itHolds('prove nothing while the work stays about the same', (dice, replies) => {
    for (let count = 0; count < 10; count += 1) {
      const reply = [dice.between(100, 140), dice.between(50, 450)] as const;

      expect(replies.add(reply).isOverloaded).to.equal(false);
    }
  });

  itHolds('are not compared with those from before a time of prompt replies', (dice, replies) => {
    replies.add([20, 100]).interrupt();
    const factor = dice.between(2, 4);

    expect(replies.add([20 * factor, 100 * factor]).isOverloaded).to.equal(false);
  });

  itHolds(
    'begin a new comparison after prompt replies, even if they are very slow',
    (dice, replies) => {
      replies.add([20, 400]).interrupt();
      const tookMs = dice.between(460, 490);

      expect(replies.add([80, tookMs], [40, tookMs / 2]).isOverloaded).to.equal(true);
    },
  );

  itHolds('are an overload for long if no network could be that slow', (dice, replies) => {
    replies.add([dice.whole(1, 1000), FASTEST_MS + dice.between(1001, 5000)]);

    expect([9000, 2000].map((ms) => replies.isOverloadedAfter(ms))).to.deep.equal([true, false]);
  });

  itHolds('get worse only if they were too slow for jitter, and still grow', (dice, replies) => {
    const slowMs = dice.between(460, 600);
    const timesMs = [100, 300, slowMs, 1.1 * slowMs, 1.5 * slowMs, 1.5 * slowMs, slowMs];

    const worse = timesMs.filter((ms) => replies.add([100, ms]).isGettingWorse);

    expect(worse).to.deep.equal([1.5 * slowMs]);
  });
});

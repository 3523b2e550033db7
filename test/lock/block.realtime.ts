import {expect} from 'chai';
import {Locker} from '../../src/index.ts';
import {delay} from 'abort-controller-x';

import {stall} from '../support/stall.ts';
import {newName} from '../support/names.ts';
import {rejectionOf} from '../support/rejection.ts';
import {oneNode} from '../support/topologies.ts';

describe('an `await using` block that does not await its work', () => {
  it('leaves no rejection unhandled if the event loop is blocked during its release', async () => {
    await using locker = new Locker((await oneNode.get()).connect());
    async function send(): Promise<void> {
      await using lock = await locker.acquire(newName());
      setImmediate(() => stall(150));
      // oxlint-disable-next-line typescript/return-await -- the mistake that this test is about
      return delay(lock.signal, 60_000);
    }

    expect(await rejectionOf(send())).to.include({code: 'ERR_LOCK_LOST'});
  });
});

import type {FailOver} from '#internal/redis/clients/sentinel/fail-over.js';
import {connectWhenPromoted} from '#internal/redis/clients/sentinel/next-master.js';
import {expect} from 'chai';

describe('a connection to the next master, behind one address and without `run_id`', () => {
  it('is opened again if the promotion has come only while it was examined', async () => {
    const failOver = {
      isAddressInDoubt: true,
      isPromoted: false,
      isNewMaster: async () => void (failOver.isPromoted = true),
    };
    const werePromoted: boolean[] = [];
    const open = () => {
      werePromoted.push(failOver.isPromoted);
      return {ready: Promise.resolve(), isOpen: true, send: async () => 'role:master', close() {}};
    };

    await connectWhenPromoted(failOver as unknown as FailOver, open as never).ready;

    expect(werePromoted).to.deep.equal([false, true]);
  });
});

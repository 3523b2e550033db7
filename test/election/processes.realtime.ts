import {expect} from 'chai';
import {Locker} from 'holdfast';
import {LeaderElection} from 'holdfast/election';

import {blockUntilRenewed} from '../support/block-until-renewed.js';
import {newName} from '../support/names.js';
import {oneNode} from '../support/topologies.js';

describe('an election between processes', () => {
  it('keeps a leader whose event loop is blocked, with a worker', async () => {
    const topology = await oneNode.get();
    await using locker = new Locker(topology.connect(), {ttlMs: 3300});
    const stop = new AbortController();
    const led: boolean[] = [];

    await new LeaderElection(locker, newName(), {keepAlive: 'worker'}).run(
      (term) => {
        blockUntilRenewed(term);
        led.push(term.isLeader, !term.signal.aborted);
        stop.abort();
      },
      {signal: stop.signal},
    );

    expect(led).to.deep.equal([true, true]);
  });
});

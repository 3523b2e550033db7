import {expect} from 'chai';

import {expectAllButLast} from './support/counter.js';
import {FAULTS, type FaultName} from './support/faults.js';
import {runFailOvers, withTwoHolders} from './support/run-fail-overs.js';

describe('a locker with `replicas: 1`', () => {
  it('never has a lock that another process gets after a fail-over, and loses the write of one section at most, however the master fails', async () => {
    const tasks = (Object.keys(FAULTS) as FaultName[]).map(
      (fault) => ({fault, topology: 'server', count: 2, options: {replicas: 1}}) as const,
    );

    const failOvers = await runFailOvers({library: 'ioredis 6', tasks, atATime: 3});

    for (const {held} of failOvers) expect(held).to.be.above(0);
    expect(withTwoHolders(failOvers)).to.equal(0);
    for (const {scene, tallies} of failOvers) {
      for (const tally of tallies) expectAllButLast(tally, scene);
    }
  });
});

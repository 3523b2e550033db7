import {Vote} from '../../src/lease/vote.ts';
import {exclusive} from '../../src/modes/exclusive.ts';
import {extending, extendingWithoutCounter} from '../../src/modes/operations.ts';
import {batchesOf} from '../../src/redis/requests/batching.ts';
import {expect} from 'chai';

import {TestClaim} from './support/a-lease.ts';

describe('an extension without the fencing counter', () => {
  // In a shared batch, a Cluster that moves the slot would refuse this extension too.
  it('shares no batch with an ordinary extension', () => {
    const ttls = {lock: '1000', counter: '2000'};
    const rules = {nodes: 1, quorum: 1, awaited: 1, timeoutMs: 50, usefulMs: 0};
    const requests = [extending, extendingWithoutCounter].map(
      (operation) => new Vote(new TestClaim(), operation(exclusive, ttls), rules, {decided() {}}),
    );

    const keyCounts = batchesOf(requests, 1, 'one server').map(({args}) => args[0]);

    expect(keyCounts).to.deep.equal(['2', '1']);
  });
});

import {Locker} from 'holdfast';
import {LeaderElection} from 'holdfast/election';

import {Deferred} from '../support/deferred.js';
import {newName} from '../support/names.js';
import {oneNode} from '../support/topologies.js';
import {PendingTimers} from '../support/pending-timers.js';
import {until} from '../support/until.js';
import {itReplacesLeaders} from './support/succession.js';

describe('an election between processes', () => {
  itReplacesLeaders(oneNode);

  it('keeps no process running whose callback hangs after the locker was closed', async () => {
    const topology = await oneNode.get();
    const locker = new Locker(topology.connect());
    using timers = new PendingTimers();
    const leading = new Deferred<void>();
    const hanging = new Deferred<void>();
    const campaign = new LeaderElection(locker, newName()).run(() => {
      leading.resolve();
      return hanging.promise;
    });
    await leading.promise;

    await locker.close({waitMs: 10});

    await until(() => timers.count === 0);
    // A callback that still hangs after 35 s causes a warning, which a later test would get.
    hanging.resolve();
    await campaign;
  });
});

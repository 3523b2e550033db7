import {sweep, sweepOfClients} from '../../support/sweeps.js';
import {libraries} from '../../support/clients/clients.js';
import {itPassesTheChecks} from './support/conformance.js';
import {places} from '../../support/clients/place.js';

/** Each adapter that runs in Node.js meets one topology. */
const SAMPLE = {server: '@upstash/redis', Sentinel: 'redis 6', Cluster: 'ioredis 6'} as const;

// conformance.slow.ts checks every library.
describe('the checks of a client', () => {
  const subjects = places.flatMap(({topology, start}) =>
    sweepOfClients(libraries)
      .filter(({topologies}) => topologies.includes(topology))
      .map((library) => ({library, topology, start})),
  );

  itPassesTheChecks(sweep(subjects, ({library, topology}) => library.name === SAMPLE[topology]));
});

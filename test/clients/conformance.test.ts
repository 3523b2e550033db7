import {sweep, sweepOfClients} from '../support/sweeps.js';
import {libraries} from './support/clients.js';
import {itPassesTheChecks} from './support/conformance.js';
import {places} from './support/place.js';

// conformance.slow.ts checks every library.
describe('the checks of a client', () => {
  const subjects = places.flatMap(({topology, start}) =>
    sweepOfClients(libraries)
      .filter(({topologies}) => topologies.includes(topology))
      .map((library) => ({library, topology, start})),
  );

  itPassesTheChecks(sweep(subjects, (_, index) => index % 3 === 0));
});

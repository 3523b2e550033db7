import {libraries} from '../../support/clients/clients.js';
import {itPassesTheChecks} from './support/conformance.js';
import {places} from '../../support/clients/place.js';

describe('the checks of a client', () => {
  const subjects = places.flatMap(({topology, start}) =>
    libraries
      .filter(({topologies}) => topologies.includes(topology))
      .map((library) => ({library, topology, start})),
  );

  itPassesTheChecks(subjects);
});

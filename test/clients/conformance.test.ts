import {libraries} from './support/clients.js';
import {itPassesTheChecks} from './support/conformance.js';
import {places} from './support/place.js';

// The other libraries share their adapters with these two. conformance.slow.ts checks all of them.
const ON_EVERY_TOPOLOGY = new Set(['ioredis 6', 'redis 6']);

describe('the checks of a client', () => {
  itPassesTheChecks(
    places.flatMap(({topology, start}) =>
      libraries
        .filter(({name}) => topology === 'server' || ON_EVERY_TOPOLOGY.has(name))
        .map((library) => ({library, topology, start})),
    ),
  );
});

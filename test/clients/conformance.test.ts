import {connecting, libraries, type Library} from './support/clients.js';
import {itPassesTheChecks, type Subject} from './support/conformance.js';
import {places} from './support/place.js';

// The other libraries share their adapters with these two. conformance.slow.ts checks all of them.
const ON_EVERY_TOPOLOGY = new Set(['ioredis 6', 'redis 6']);

const subjectsOf = (chosen: readonly Library[]): Subject[] =>
  places.flatMap(({topology, start}) =>
    chosen
      .filter(({name}) => topology === 'server' || ON_EVERY_TOPOLOGY.has(name))
      .map((library) => ({library, topology, start})),
  );

describe('the checks of a client', () => {
  itPassesTheChecks(subjectsOf(connecting));
});

// The HTTP server runs in this process, so one request takes many turns of the event loop. Beside
// the checks of the other clients, those turns are too slow for the checks that measure time.
describe('the checks of an HTTP client', () => {
  itPassesTheChecks(subjectsOf(libraries.filter((library) => !connecting.includes(library))));
});

import {expect} from 'chai';

import {ownServersOnly} from '../support/servers/own-servers-only.js';
import {checkLibrary, type Result} from './support/check-library.js';
import {libraries} from './support/clients.js';
import {places} from './support/place.js';

for (const {topology, start} of places) {
  describe(`the checks of a client of a ${topology}`, () => {
    const subjects = libraries.filter(({topologies}) => topologies.includes(topology));
    const results = new Map<string, readonly Result[]>();

    before(ownServersOnly);

    // The checks mostly wait, so all libraries run them at the same time. Each library has its own
    // servers, because some checks pause them. All servers are started before the first check,
    // because starting dozens of processes would delay the checks that measure time.
    before(async () => {
      const runs = await Promise.all(
        subjects.map(async (library) => ({library, place: await start()})),
      );
      await Promise.all(
        runs.map(async ({library, place}) => {
          results.set(library.name, await checkLibrary(library, place));
          await place.stop();
        }),
      );
    });

    for (const {name} of subjects) {
      it(`pass with ${name}`, () => {
        const errors = results.get(name)?.flatMap((check) => check.error ?? []);

        expect(errors?.join('\n')).to.equal('');
      });
    }
  });
}

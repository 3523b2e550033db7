import {connecting} from '../../support/clients/clients.js';
import {ADDRESSINGS} from './support/failing-group.js';
import {checkScene, KINDS} from './support/sentinel-table.js';

const libraries = connecting.map(({name}) => name);

describe('every client in every state gets no second lock, and keeps its writes,', function () {
  this.timeout(180_000);

  for (const kind of Object.keys(KINDS) as (keyof typeof KINDS)[]) {
    for (const addressing of ADDRESSINGS) {
      it(`in ${kind}, with ${addressing}`, () => checkScene({kind, addressing, libraries}));
    }
  }
});

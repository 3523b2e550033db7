import {clientOf} from '#internal/redis/clients/index.js';
import {expect} from 'chai';
import {Redis} from 'ioredis';

import {at} from '../support/nodes.js';
import {ownServersOnly} from '../support/servers/own-servers-only.js';
import {startCluster} from '../support/servers/start-cluster.js';
import {slotOf} from '../support/slot-of.js';
import {connecting} from './support/clients.js';
import {closing} from './support/closing.js';
import {atLeastOne} from './support/place.js';

/** Keys of the first of three masters, in different hash slots. */
const keys = Array.from({length: 100}, (_, index) => `key:${index}`).filter(
  (key) => slotOf(key) < 5461,
);

describe('the connection that stands in for a Cluster client at one master', () => {
  before(ownServersOnly);

  it('follows a key to another master, while its slot moves and afterwards', async () => {
    await using cluster = await startCluster();
    const {nodes: masters} = cluster;
    const stop = (): Promise<void> => cluster.stop();
    const admins = masters.map(({url}) => new Redis(url));
    const [from, to] = [at(admins, 0), at(admins, 1)];
    const [fromId, toId] = await Promise.all([from.cluster('MYID'), to.cluster('MYID')]);
    const place = {topology: 'Cluster', addresses: atLeastOne(masters), masters, stop} as const;

    for (const [index, library] of connecting.entries()) {
      const key = at(keys, index);
      const slot = slotOf(key);
      const {client, close} = await library.open(place);
      await clientOf(client).send('GET', [key]);
      const own = clientOf(client).replace?.('silent', key, () => {});
      using _ = closing(() => [own?.close(), close()]);
      await own?.ready;

      await to.cluster('SETSLOT', slot, 'IMPORTING', fromId);
      await from.cluster('SETSLOT', slot, 'MIGRATING', toId);
      await own?.send('SET', [key, 'moved', 'PX', '60000']);
      for (const admin of [to, from]) await admin.cluster('SETSLOT', slot, 'NODE', toId);

      expect(await own?.send('GET', [key]), library.name).to.equal('moved');
    }
    for (const admin of admins) admin.disconnect();
  });
});

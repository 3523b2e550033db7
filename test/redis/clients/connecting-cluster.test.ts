import {clientOf} from '#internal/redis/clients/index.js';
import {expect} from 'chai';

import {ioredisPackages} from '../../support/clients/packages.js';

describe('a Cluster client that is not ready', () => {
  for (const ioredis of ioredisPackages) {
    for (const status of ['connecting', 'connect', 'disconnecting', 'close', 'reconnecting']) {
      // In the status `connect`, only a look-up frees a client whose ready check hangs.
      const expected = status === 'connect' ? ['refreshSlotsCache'] : [];

      it(`gets ${expected[0] ?? 'no call'} in the status "${status}", with ${ioredis.title}`, async () => {
        const calls: string[] = [];
        const client = Object.assign(new ioredis.Cluster([], {lazyConnect: true}), {
          status,
          nodes() {
            calls.push('nodes');
            return [];
          },
          refreshSlotsCache(done: () => void) {
            calls.push('refreshSlotsCache');
            done();
          },
        });
        const adapter = clientOf(client);

        adapter.onSilence?.();
        await adapter.findMasters?.();
        await adapter.senderFor?.('a').catch(() => {});

        expect([...new Set(calls)]).to.deep.equal(expected);
      });
    }
  }
});

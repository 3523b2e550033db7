import {expect} from 'chai';
import {execFile} from 'node:child_process';
import {fileURLToPath} from 'node:url';
import {promisify} from 'node:util';

import {cluster, oneNode} from '../support/topologies.ts';

const WORKER = fileURLToPath(new URL('workers/occasional.worker.ts', import.meta.url));

describe('the subscription of a process that takes a lock now and then', () => {
  for (const [kind, layout] of [
    ['ioredis, closed', oneNode],
    ['ioredis, unreferenced', oneNode],
    ['a Cluster of ioredis, closed', cluster],
    ['redis, closed', oneNode],
    ['redis, unreferenced', oneNode],
    ['a Cluster of redis, closed', cluster],
  ] as const) {
    it(`stays open for the next lock, but lets the process end, with ${kind}`, async () => {
      const {place} = await layout.get();

      const {stdout} = await promisify(execFile)(process.execPath, [WORKER, kind, ...place.urls]);

      const {subscriptions, endMs} = JSON.parse(stdout);
      expect(subscriptions).to.equal(1);
      // The subscription would stay open for 7 s more.
      expect(endMs).to.be.below(5000);
    });
  }
});

import {expect} from 'chai';
import {Locker} from 'holdfast';
import {setTimeout as pass} from 'node:timers/promises';
import {createSentinel} from 'redis';

import {at} from '../support/nodes.js';
import {ownServersOnly} from '../support/servers/own-servers-only.js';
import {startProxy} from '../support/servers/proxy.js';
import {startSentinel} from '../support/servers/start-sentinel.js';
import {closing} from './support/closing.js';

describe('the first request with a Sentinel client of the package redis', () => {
  before(ownServersOnly);

  it('waits only once for a silent sentinel, so that a short lease is renewed', async () => {
    await using group = await startSentinel('main', 5000);
    await using proxy = await startProxy(at(group.sentinels, 0));
    const sentinelRootNodes = [{host: '127.0.0.1', port: proxy.port}];
    const client = createSentinel({name: 'main', sentinelRootNodes}).on('error', () => {});
    await client.connect();
    using _ = closing(() => client.destroy());
    proxy.hold();

    await using locker = new Locker(client);
    const lock = await locker.acquire('a', {ttlMs: 500});
    await pass(1000);

    expect(lock.isHeld).to.equal(true);
  });
});

import {expect} from 'chai';
import {Locker} from '../../../src/index.ts';
import {getOrSet} from '../../../src/utilities/index.ts';
import {
  createMultiDbClient,
  createMultiDbClientPool,
  createMultiDbCluster,
  createMultiDbSentinel,
} from 'redis';

import {closing} from '../../support/clients/closing.ts';
import {startRedis} from '../../support/servers/start-redis.ts';
import {bindingProxyOf} from './support/binding-proxy.ts';

const twoOf = <Options>(options: Options) => ({databases: [{options}, {options}]});

interface Client {
  withTypeMapping(mapping: object): object;
}

// The types refuse these clients already, so the casts below stand for users of JavaScript.
const KINDS: Record<string, () => {readonly client: Client}> = {
  createMultiDbClient: () => createMultiDbClient(twoOf({})),
  createMultiDbClientPool: () => createMultiDbClientPool(twoOf({})),
  createMultiDbCluster: () => createMultiDbCluster(twoOf({rootNodes: []})),
  createMultiDbSentinel: () => createMultiDbSentinel(twoOf({name: 'main', sentinelRootNodes: []})),
};

describe('a multi-database client of the package redis', () => {
  const REASON = /multi-database client.* two holders/;

  for (const [name, create] of Object.entries(KINDS)) {
    it(`is refused, also as a view or behind a \`Proxy\`: ${name}`, () => {
      const {client} = create();

      for (const each of [client, client.withTypeMapping({}), bindingProxyOf(client)]) {
        expect(() => new Locker(each as never)).to.throw(TypeError, REASON);
      }
    });
  }

  it('still serves the utilities, which need no locker', async () => {
    await using server = await startRedis();
    const {client} = createMultiDbClient(twoOf({url: server.url}));
    await client.on('error', () => {}).connect();
    using _ = closing(() => client.destroy());

    expect(await getOrSet(client as never, 'key', 'value', 1000)).to.equal('value');
    expect(() => new Locker(client as never)).to.throw(TypeError, REASON);
  });
});

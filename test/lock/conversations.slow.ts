import {startSentinel} from '../support/servers/start-sentinel.ts';
import {cluster, threeNodes} from '../support/topologies.ts';
import {expectOrderlyConversations} from './support/conversations.ts';

describe('processes that steal, of which one is killed and one is frozen,', () => {
  const title = 'neither overlap nor change their order in 100 conversations';

  for (const layout of [threeNodes, cluster]) {
    it(`${title}, on ${layout.name}`, async () => {
      await expectOrderlyConversations((await layout.get()).place, 100);
    });
  }

  it(`${title}, with Sentinel`, async () => {
    await using group = await startSentinel();
    const urls = group.sentinels.map(({url}) => url);

    await expectOrderlyConversations({kind: 'nodes', urls, sentinelGroup: group.name}, 100);
  });
});

import {oneNode} from '../support/topologies.ts';
import {expectOrderlyConversations} from './support/conversations.ts';

// conversations.slow.ts has the other setups.
describe('processes that steal, of which one is killed and one is frozen,', () => {
  it('neither overlap nor change their order in 100 conversations', async () => {
    await expectOrderlyConversations((await oneNode.get()).place, 100);
  });
});

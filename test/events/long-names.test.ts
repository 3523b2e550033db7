import {expect} from 'chai';
import {Locker, type LockTimeoutError} from 'holdfast';
import {Redis} from 'ioredis';

import {newName} from '../support/names.js';
import {rejectionOf} from '../support/rejection.js';
import {startRedis} from '../support/servers/start-redis.js';

describe('an error about a very long name', () => {
  it('has a short message, and the whole name in `resources`', async () => {
    await using server = await startRedis();
    const client = new Redis(server.url);
    try {
      const names = [`{long}${newName()}`.padEnd(100_000, 'x'), `{long}${newName()}`];
      await using holder = new Locker(client);
      await using waiter = new Locker(client);
      await using _ = await holder.acquire(names);

      const error = (await rejectionOf(
        waiter.acquire(names, {timeoutMs: 200}),
      )) as LockTimeoutError;

      expect(error.message.length).to.be.below(1000);
      expect(error.message).to.contain('… (100000 characters)').and.contain(`"${names[1]}"`);
      expect(error.resources).to.have.members(names);
    } finally {
      client.disconnect();
    }
  });
});

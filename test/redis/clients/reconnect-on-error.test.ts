import {expect} from 'chai';
import {Locker} from '../../../src/index.ts';
import {Redis} from 'ioredis';

import {closing} from '../../support/clients/closing.ts';
import {rejectionOf} from '../../support/rejection.ts';
import {startRedis} from '../../support/servers/start-redis.ts';

describe('the option `reconnectOnError` of ioredis', () => {
  it('is asked about an error inside the reply of a script, which ioredis does not see', async () => {
    await using server = await startRedis({args: ['--maxmemory', '1']});
    const asked: string[] = [];
    const client = new Redis(server.url, {
      reconnectOnError: ({message}) => (asked.push(message), false),
    });
    using _ = closing(() => client.disconnect());
    await using locker = new Locker(client);

    expect(String(await rejectionOf(locker.tryAcquire('a')))).to.include('OOM');

    expect(asked.join()).to.include('OOM');
  });
});

import {expect} from 'chai';
import {Locker, QuorumError} from '../../../src/index.ts';
import {MemoryRedis} from '../../../src/testing/index.ts';
import {runInNewContext} from 'node:vm';

import {rejectionOf} from '../../support/rejection.ts';

const ForeignError = runInNewContext('Error') as ErrorConstructor;

const KINDS: Readonly<Record<string, (message: string) => Error>> = {
  'come from another realm, as in a custom environment of Jest': (message) =>
    new ForeignError(message),
  'only inherit from `Error`': (message) =>
    Object.assign(Object.create(Error.prototype), {message}),
};

for (const [kind, errorOf] of Object.entries(KINDS)) {
  describe(`a client whose errors ${kind}`, () => {
    it('gets the text of a script that Redis does not know', async () => {
      const redis = new MemoryRedis();
      const send = (command: string, args: string[]): Promise<unknown> =>
        command === 'EVALSHA'
          ? Promise.reject(errorOf('NOSCRIPT No matching script.'))
          : redis.send(command, args);
      await using locker = new Locker({send});

      expect(await locker.using('a', () => 'done')).to.equal('done');
    });

    it('has the code of the error of Redis in the error of a call', async () => {
      await using locker = new Locker({send: () => Promise.reject(errorOf('WRONGPASS no'))});

      const error = await rejectionOf(locker.acquire('a'));

      expect(error).to.be.an.instanceOf(QuorumError);
      expect(error).to.have.nested.property('nodeErrors[0].replyCode', 'WRONGPASS');
    });
  });
}

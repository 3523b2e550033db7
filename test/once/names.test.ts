import {expect} from 'chai';

import {freshCopy} from '../support/fresh-copy.ts';
import {MemoryNodes} from '../support/memory-nodes.ts';
import {at} from '../support/nodes.ts';
import {rejectionOf} from '../support/rejection.ts';
import {Warnings} from '../support/warning.ts';

const KEPT = {keepMs: 60_000};

describe('`once` under a name', () => {
  const nodes = new MemoryNodes();
  const start = () => nodes.start({}, nodes.all.slice(0, 1));

  for (const name of [
    'undefined',
    'token-undefined-acme',
    'userundefined',
    'a:null:b',
    'token_null',
    'token,null,acme',
    JSON.stringify(['token', undefined]),
    'page:/items?cursor=null',
    'report.NaN.pdf',
    'user_NaN_orders',
    '{[object Promise]}:a',
  ]) {
    it(`that may lack a value, ${name}, runs the function of each caller, one at a time`, async () => {
      const [here, there] = [start(), start()];
      let running = 0;
      const work = async (user: string): Promise<string> => {
        expect((running += 1)).to.equal(1);
        await nodes.clock.sleep(50);
        running -= 1;
        return user;
      };
      const call = ({machine, locker}: typeof here, user: string) =>
        machine.run(() => locker.once(name, () => work(user), KEPT));

      const together = [call(here, 'ann'), call(here, 'bob'), call(there, 'cem')];
      const results = await nodes.clock.until(Promise.all(together));
      results.push(await nodes.clock.until(call(here, 'dan')));

      expect(results).to.deep.equal(['ann', 'bob', 'cem', 'dan']);
      expect(await at(nodes.all, 0).send('KEYS', ['*result*'])).to.deep.equal([]);
    });
  }

  it('that may lack a value hands no caller the error of another', async () => {
    const failure = new Error('of ann');

    const outcomes = await start().run((locker) =>
      Promise.all([
        rejectionOf(locker.once('user:undefined', () => Promise.reject(failure))),
        locker.once('user:undefined', () => 'bob'),
      ]),
    );

    expect(outcomes).to.deep.equal([failure, 'bob']);
  });

  it('that may lack a value gives its result the same form as under any name', async () => {
    const options = {serialize: String, parse: (text: string) => `parsed ${text}`};

    const result = await start().run((locker) => locker.once('a:null', () => 'text', options));

    expect(result).to.equal('parsed text');
  });

  it('that may lack a value gets one warning, which says what to do and leaves out the name', async () => {
    using warnings = new Warnings('HOLDFAST_NAME');
    const process = nodes.start({}, nodes.all.slice(0, 1), freshCopy().Locker);

    for (const name of ['ann:undefined', 'bob:undefined', '[object Object]', 'page?cursor=null']) {
      await process.run((locker) => locker.once(name, () => {}));
    }

    expect(warnings.messages).to.have.lengthOf(1);
    expect(warnings.messages.join())
      .to.include('each caller runs its own function')
      .and.include('use a hash')
      .and.not.include('ann:');
  });

  it('that may lack a value does not use up the warning of a lock with such a name', async () => {
    using warnings = new Warnings('HOLDFAST_NAME');
    const process = nodes.start({}, nodes.all.slice(0, 1), freshCopy().Locker);
    await process.run((locker) => locker.once('user:undefined', () => {}));

    await process.run((locker) => locker.using('user:undefined', () => {}));

    expect(warnings.messages.at(-1)).to.include('unrelated callers share one lock');
  });

  it('that ends with a line break gets a warning', async () => {
    using warnings = new Warnings('HOLDFAST_NAME');
    const process = nodes.start({}, nodes.all.slice(0, 1), freshCopy().Locker);

    await process.run((locker) => locker.once('prices\n', () => {}));

    expect(warnings.messages.join()).to.include('ends with a line break');
  });

  it('with JSON, or with such a word inside another, keeps its result', async () => {
    const process = start();
    for (const name of ['{"after":null}', 'a:nullable', 'id:x7NaNq']) {
      await process.run((locker) => locker.once(name, () => 'first', KEPT));

      expect(await process.run((locker) => locker.once(name, () => 'second')), name).to.equal(
        'first',
      );
    }
  });
});

import {expect} from 'chai';
import {AsyncLocalStorage} from 'node:async_hooks';

import {outsideFlows} from '../../src/common/async/flow.ts';
import {flush} from '../support/flush.ts';

describe('`outsideFlows`', () => {
  it("leaves the application's own async context, also for the callbacks that follow", async () => {
    const request = new AsyncLocalStorage<string>();
    const later = (): Promise<unknown> => flush().then(() => request.getStore());

    const seen = request.run('first caller', () => [outsideFlows(later), later()]);

    expect(await Promise.all(seen)).to.deep.equal([undefined, 'first caller']);
  });
});

// The Lua engine of the package ioredis-mock cannot run our scripts. holdfast/testing runs them
// instead, so that applications need not bundle a second engine.

import {IOREDIS_MOCK_HOOK} from '../../common/runtime/ioredis-mock-hook.ts';
import type {AdaptedClient} from './client.ts';
import {fromCustom} from './custom.ts';
import {hasProperty} from './shared/duck-typing.ts';

export const isIoredisMock = (client: object): boolean =>
  hasProperty(client, 'keyData') && hasProperty(client, 'expires');

/** @throws {TypeError} if the tests have not called `supportIoredisMock`. */
export function fromIoredisMock(mock: object): AdaptedClient {
  const clientFor: unknown = Reflect.get(globalThis, IOREDIS_MOCK_HOOK);
  if (typeof clientFor === 'function') return fromCustom(clientFor(mock));
  throw new TypeError(
    "Expected a Redis client, got ioredis-mock, which cannot run holdfast's scripts by itself. Install the package wasmoon-lua5.1, and add these lines to the setup file of your tests: `import {supportIoredisMock} from 'holdfast/testing'; supportIoredisMock();`. In CommonJS: `require('holdfast/testing').supportIoredisMock();`",
  );
}

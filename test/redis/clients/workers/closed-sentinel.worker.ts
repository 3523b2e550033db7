// A service that closes its Sentinel client while the master is down, and must then end by itself.
// The arguments are the folder of the package redis, the port of a sentinel, and when the
// service uses its locks.
import {once} from 'node:events';
import {createRequire} from 'node:module';
import {setTimeout as pass} from 'node:timers/promises';
import type * as redis from 'redis';

import {loadHoldfast} from '../../../support/built-package.ts';
import {newName} from '../../../support/names.ts';
import {treatUnexpectedAsUnhandled} from '../../../support/unhandled-rejections.ts';
import {until} from '../../../support/until.ts';

treatUnexpectedAsUnhandled();

const [, , folder = '', port, scene] = process.argv;
const {createSentinel} = createRequire(import.meta.url)(folder) as typeof redis;
const sentinelRootNodes = [{host: '127.0.0.1', port: Number(port)}];
const client = createSentinel({name: 'primary', sentinelRootNodes}).on('error', () => {});
await client.connect();
const {Locker} = await loadHoldfast();
const locker = new Locker(client);
const name = newName();
await locker.inspect(name);

/** The second call waits, and so makes the locker subscribe. */
const compete = (): Promise<unknown> =>
  Promise.allSettled([1, 2].map(() => locker.using(name, {timeoutMs: 300}, () => pass(50))));

if (scene === 'before the crash') await compete();
process.stdout.write('ready');
await once(process.stdin.resume(), 'end');
await until(() => client.getMasterNode() === undefined);

if (scene === 'after the crash') await compete();
await client.destroy();
if (scene === 'after the client was closed') await compete();
await locker.close();

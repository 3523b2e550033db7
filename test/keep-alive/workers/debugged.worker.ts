// Prints whether its lock is renewed while the event loop is blocked, as it is at a breakpoint.
import {Locker} from '../../../src/index.ts';
import {Redis} from 'ioredis';

import {stallUntilRenewed} from '../../support/stall-until-renewed.ts';

const [url = ''] = process.argv.slice(2);
const locker = new Locker(new Redis(url), {keepAlive: 'worker', ttlMs: 2400});
const lock = await locker.acquire(crypto.randomUUID());
process.stdout.write(stallUntilRenewed(lock) ? 'renewed' : 'lost');

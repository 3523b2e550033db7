import {Locker} from 'holdfast';
import {Redis} from 'ioredis';
import {once} from 'node:events';

import {createApi} from './api.js';
import {chat} from './chat.js';
import {prepareClosingIdle} from './idle-connections.js';
import {logRarely} from './log.js';
import {standInChat} from './stand-in-model.js';

const redis = new Redis(process.env.REDIS_URL ?? 'redis://localhost:6379');
redis.on('error', (error) => logRarely('Redis', error));
const locker = new Locker(redis);

const port = Number(process.env.PORT ?? 3000);
const server = createApi(locker, process.env.MODEL_URL ? chat : standInChat);
const startClosingIdle = prepareClosingIdle(server);
await once(server.listen(port), 'listening');
console.log(`listening on port ${port}`);

await new Promise((resolve) => process.on('SIGTERM', resolve).on('SIGINT', resolve));
startClosingIdle();
// Running answers finish first, because they still need the locker to settle their cost.
await once(server.close(), 'close');
await locker.close({waitMs: 5000});
redis.disconnect();

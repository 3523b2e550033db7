import {Locker} from 'holdfast';
import {Redis} from 'ioredis';
import {once} from 'node:events';

import {createApi, MAX_REQUEST_MS} from './api.ts';
import {chat} from './chat.ts';
import {Conversations} from './conversations.ts';
import {logRarely} from './log.ts';
import {standInChat} from './stand-in-model.ts';
import {IDLE_MS, prepareStop} from './stop-server.ts';

const redis = new Redis(process.env.REDIS_URL ?? 'redis://localhost:6379');
redis.on('error', (error) => logRarely('Redis', error));
const locker = new Locker(redis);

const conversations = new Conversations(locker, redis);

const port = Number(process.env.PORT ?? 3000);
const server = createApi(locker, conversations, process.env.MODEL_URL ? chat : standInChat);
const stopServer = prepareStop(server);
await once(server.listen(port), 'listening');
console.log(`listening on port ${port}`);

await new Promise((resolve) => process.on('SIGTERM', resolve).on('SIGINT', resolve));
// Running answers finish first, because they still need the locker to settle their cost.
await stopServer(IDLE_MS + MAX_REQUEST_MS);
await locker.close({waitMs: 5000});
redis.disconnect();

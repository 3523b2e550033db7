// Replaces `next start`, which would exit on SIGTERM before the leader has cleaned up.
import next from 'next';
import {once} from 'node:events';
import {createServer} from 'node:http';

import {getLocker} from './locker.js';
import {prepareStop} from './stop-server.js';

// This comes before `prepare`, which starts the election.
const stopping = new Promise((resolve) => process.on('SIGTERM', resolve).on('SIGINT', resolve));

const port = Number(process.env.PORT ?? 3000);
const app = next({port});
await app.prepare();
const handle = app.getRequestHandler();
const server = createServer((request, response) => void handle(request, response));
const stopServer = prepareStop(server);
await once(server.listen(port), 'listening');
console.log(`listening on port ${port}`);

await stopping;
// 1. Let running requests finish, and then the work that they have passed to `after`.
await stopServer(30_000);
await app.close();
// 2. Stop the leader, and wait for its clean-up.
await getLocker().close({waitMs: 20_000});
process.exit();

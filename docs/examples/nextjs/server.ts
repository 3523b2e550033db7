// Replaces `next start`, which would exit on SIGTERM before the leader has cleaned up.
import next from 'next';
import {once} from 'node:events';
import {createServer} from 'node:http';

import {campaign, getLocker} from './locker.js';
import {prepareStop} from './stop-server.js';

// This comes before `prepare`, which starts the election.
const stopping = new Promise((resolve) => {
  // nodemon sends SIGUSR2.
  for (const name of ['SIGTERM', 'SIGINT', 'SIGUSR2']) process.on(name, resolve);
});

const port = Number(process.env.PORT ?? 3000);
const app = next({port});
await app.prepare();
const handle = app.getRequestHandler();
const server = createServer((request, response) => void handle(request, response));
const stopServer = prepareStop(server);
await once(server.listen(port), 'listening');
console.log(`listening on port ${port}`);

await stopping;
// 1. Stop the leader first, so that its lock is free even if this process is killed meanwhile.
campaign.abort();
// 2. Let running requests finish, and then the work that they have passed to `after`.
await stopServer(30_000);
await app.close();
// 3. Wait for the leader's clean-up.
await getLocker().close({waitMs: 20_000});
process.exit();

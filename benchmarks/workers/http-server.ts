// The HTTP server of the benchmarks. The path of a request says for how many milliseconds to work,
// as in `/12`. The response has no body, and its header `work-ms` says how long the work really took.
import {once} from 'node:events';
import {createServer} from 'node:http';
import type {AddressInfo} from 'node:net';
import {setTimeout as delay} from 'node:timers/promises';

/** Calls a library around the work of the request with this number. */
export type Handle = (request: number, work: () => Promise<void>) => Promise<unknown>;

/** Starts a server, which runs until the process ends. @returns its port */
export async function startServer(handle: Handle): Promise<number> {
  let requests = 0;
  // The connections are idle while other subjects have their turn.
  const server = createServer({keepAliveTimeout: 600_000}, ({url = ''}, response) => {
    const work = async (): Promise<void> => {
      if (url === '/0') return;
      const startedAt = performance.now();
      await delay(Number(url.slice(1)));
      response.setHeader('work-ms', (performance.now() - startedAt).toFixed(3));
    };
    requests += 1;
    handle(requests, work).then(
      () => response.end(),
      (error: unknown) =>
        response.writeHead(500, encodeURI(String(error)), {'content-length': 0}).end(),
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

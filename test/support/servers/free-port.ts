import {randomInt} from 'node:crypto';
import {once} from 'node:events';
import {createServer} from 'node:net';

// Below the range of ports for outgoing connections. Otherwise such a connection could take the port of a server that restarts. The
// bus port of a Cluster node, 10 000 higher, is valid too.
const firstPort = 15_000;
const lastPort = 32_000;

// No server of a test gets a port from here up to `firstPort`.
const firstClosedPort = 12_000;

export const freePort = (): Promise<number> => freePortBetween(firstPort, lastPort);

/** Returns a port that refuses connections. A `freePort` could be taken by a test in another process. */
export const closedPort = (): Promise<number> => freePortBetween(firstClosedPort, firstPort);

async function freePortBetween(first: number, end: number): Promise<number> {
  for (;;) {
    const port = randomInt(first, end);
    if (await isFree(port)) return port;
  }
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer().listen(port, '127.0.0.1');
  try {
    await once(server, 'listening');
  } catch {
    return false;
  }
  server.close();
  await once(server, 'close');
  return true;
}

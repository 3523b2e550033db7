import {randomInt} from 'node:crypto';
import {createSocket, type Socket} from 'node:dgram';
import {once} from 'node:events';
import {createServer} from 'node:net';

// Below the range of ports for outgoing connections. Otherwise such a connection could take the
// port of a server that restarts. The bus port of a Cluster node, 10 000 higher, is below that
// range too, and above all ports that are handed out here.
const firstPort = 12_000;
const lastPort = 22_000;

// A process keeps only its latest reservations, so that a long run does not use up the ports.
const maxReservations = 200;

const reservations: Socket[] = [];

/**
 * Returns a TCP port on which nothing listens. Seconds can pass until a server listens there, and
 * some tests need the port to stay closed. So the port is reserved against the tests of all
 * processes, by a UDP socket with the same number.
 */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(firstPort, lastPort);
    if ((await reserve(port)) && (await isFree(port))) return port;
  }
}

/** Resolves to undefined if this or another process has bound the port already. */
export async function bindUdp(port: number): Promise<Socket | undefined> {
  const socket = createSocket('udp4').bind(port, '127.0.0.1').unref();
  try {
    await once(socket, 'listening');
    return socket;
  } catch {
    socket.close();
    return undefined;
  }
}

async function reserve(port: number): Promise<boolean> {
  const socket = await bindUdp(port);
  if (socket === undefined) return false;
  if (reservations.push(socket) > maxReservations) reservations.shift()?.close();
  return true;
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

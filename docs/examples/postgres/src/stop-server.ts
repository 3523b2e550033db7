import {once} from 'node:events';
import type {Server} from 'node:http';
import type {Socket} from 'node:net';

/**
 * Returns a function that stops the server, and resolves when the running requests have their
 * replies. After `limitMs`, it cuts off the remaining clients, because a client can stall for ever.
 */
export function prepareStop(server: Server): (limitMs: number) => Promise<void> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });

  return async (limitMs) => {
    server.close();
    // Browsers and proxies open connections in advance, and `close` would wait for those too.
    for (const socket of sockets) if (socket.bytesRead === 0) socket.destroy();
    setTimeout(() => server.closeAllConnections(), limitMs).unref();
    await once(server, 'close');
  };
}

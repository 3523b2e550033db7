import {once} from 'node:events';
import type {Server, ServerResponse} from 'node:http';
import {Server as TcpServer, type Socket} from 'node:net';

/**
 * How long a client may still send a request on a connection that is idle when the stop begins. By
 * default, Node.js tells its clients that they may reuse a connection for 5 s.
 */
export const IDLE_MS = 6000;

/**
 * Call this before the server listens. The returned function stops the server, and resolves when
 * all requests have their replies. After `limitMs`, that function cuts off the remaining clients,
 * because a client can stall for ever.
 */
export function prepareStop(server: Server): (limitMs: number) => Promise<void> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });

  const responses = new Set<ServerResponse>();
  server.prependListener('request', (_, response) => {
    if (!server.listening) endKeepAlive(response);
    responses.add(response);
    response.once('close', () => responses.delete(response));
  });

  function closeIdle(): void {
    server.closeIdleConnections();
    // Browsers and proxies open connections in advance, which Node.js does not count as idle.
    for (const socket of sockets) if (socket.bytesRead === 0) socket.destroy();
    // A stream that began before the stop leaves an idle connection when it ends.
    setTimeout(closeIdle, 1000).unref();
  }

  return async (limitMs) => {
    // Only stop listening. `server.close()` would also close each connection that is between two
    // requests, and so cut off a request that is already on its way.
    TcpServer.prototype.close.call(server);
    for (const response of responses) endKeepAlive(response);
    setTimeout(closeIdle, IDLE_MS).unref();
    setTimeout(() => server.closeAllConnections(), limitMs).unref();
    await once(server, 'close');
  };
}

/** Tells the client to send its next request on a new connection, which another process gets. */
function endKeepAlive(response: ServerResponse): void {
  if (!response.headersSent) response.setHeader('connection', 'close');
}

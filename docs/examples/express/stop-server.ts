import {once} from 'node:events';
import type {Server, ServerResponse} from 'node:http';
import {Server as TcpServer, type Socket} from 'node:net';

/**
 * During the stop, idle connections are closed this long after the latest reply. Node.js lets its
 * clients reuse a connection for 5 s, so an earlier close could cut off a request on its way.
 */
const IDLE_MS = 6000;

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

  let idleTimer: NodeJS.Timeout | undefined;
  const responses = new Set<ServerResponse>();
  server.prependListener('request', (_, response) => {
    if (!server.listening) endKeepAlive(response);
    responses.add(response);
    response.once('close', () => {
      responses.delete(response);
      idleTimer?.refresh();
    });
  });

  function closeIdle(): void {
    server.closeIdleConnections();
    // Browsers and proxies open connections in advance, which Node.js does not count as idle.
    for (const socket of sockets) if (socket.bytesRead === 0) socket.destroy();
  }

  return async (limitMs) => {
    // Only stop listening. `server.close()` would also close each connection that is between two
    // requests, and so cut off a request that is already on its way.
    TcpServer.prototype.close.call(server);
    for (const response of responses) endKeepAlive(response);
    idleTimer = setTimeout(closeIdle, IDLE_MS).unref();
    setTimeout(() => server.closeAllConnections(), limitMs).unref();
    await once(server, 'close');
  };
}

/** Tells the client to send its next request on a new connection, which another process gets. */
function endKeepAlive(response: ServerResponse): void {
  if (!response.headersSent) response.setHeader('connection', 'close');
}

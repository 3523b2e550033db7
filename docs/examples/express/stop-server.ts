import {once} from 'node:events';
import type {Server, ServerResponse} from 'node:http';
import {Server as TcpServer, type Socket} from 'node:net';

/**
 * How long an idle connection stays open during the stop, and can still bring a request. By default,
 * Node.js lets clients reuse a connection for 5 s, so an earlier close could cut off a request.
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

  let idleTimer: NodeJS.Timeout | undefined;
  const responses = new Set<ServerResponse>();
  server.prependListener('request', (_, response) => {
    if (!server.listening) endKeepAlive(response);
    responses.add(response);
    response.once('close', () => {
      responses.delete(response);
      // A stream that began before the stop leaves an idle connection, which needs its full time.
      if (response.getHeader('connection') !== 'close') idleTimer?.refresh();
    });
  });

  function closeIdle(): void {
    // Node.js takes a connection for idle once its reply has ended, even if the client still reads.
    const isSending = [...responses].some((response) => response.writableEnded);
    if (!isSending) server.closeIdleConnections();
    // Browsers and proxies open connections in advance, which Node.js does not count as idle.
    for (const socket of sockets) if (socket.bytesRead === 0) socket.destroy();
  }

  return async (limitMs) => {
    // Only stop listening. `server.close()` would also close each connection that is between two
    // requests, and so cut off a request that is already on its way.
    TcpServer.prototype.close.call(server);
    for (const response of responses) endKeepAlive(response);
    idleTimer = setInterval(closeIdle, IDLE_MS).unref();
    setTimeout(() => server.closeAllConnections(), limitMs).unref();
    await once(server, 'close');
  };
}

/** Tells the client to send its next request on a new connection, which another process gets. */
function endKeepAlive(response: ServerResponse): void {
  if (!response.headersSent) response.setHeader('connection', 'close');
}

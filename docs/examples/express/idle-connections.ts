import type {Server} from 'node:http';
import type {Socket} from 'node:net';

/**
 * Returns a function to call when the server begins to stop. The server waits for all connections,
 * so that function closes each connection that has no running request.
 */
export function prepareClosingIdle(server: Server): () => void {
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });

  const closeIdle = () => {
    // A keep-alive connection would stay open after its last response.
    server.closeIdleConnections();
    // Browsers and proxies open connections in advance, which Node.js does not count as idle.
    for (const socket of sockets) if (socket.bytesRead === 0) socket.destroy();
  };
  return () => void setInterval(closeIdle, 100).unref();
}

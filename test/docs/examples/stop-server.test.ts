import {expect} from 'chai';
import {VirtualClock} from 'holdfast/testing';
import {once} from 'node:events';
import {createServer, type Server, type ServerResponse} from 'node:http';
import {connect, type AddressInfo, type Socket} from 'node:net';
import {pathToFileURL} from 'node:url';

import {exampleOf} from '../../support/pages/code-blocks.js';
import {transpilePages} from '../../support/pages/compiled-pages.js';

/** For how long a server of Node.js lets its clients keep an idle connection, by default. */
const KEEP_ALIVE_MS = 5000;
const LIMIT_MS = 30_000;
const GET = 'GET / HTTP/1.1\r\nHost: shop\r\n\r\n';

describe('stop-server.ts of the examples', () => {
  let prepareStop: (server: Server) => (limitMs: number) => Promise<void>;
  let stop: ReturnType<typeof prepareStop>;
  let server: Server;
  let clock: VirtualClock;

  before(async () => {
    const block = {...exampleOf('express/stop-server.ts'), needsPackages: false};
    const folder = await transpilePages('stop-server', [block]);
    ({prepareStop} = await import(pathToFileURL(`${folder}stop-server.js`).href));
  });

  beforeEach(async () => {
    // The timers of Node.js itself stay real, so the server must not close connections by itself.
    server = createServer({keepAliveTimeout: 0});
    stop = prepareStop(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    clock = new VirtualClock().install();
  });

  afterEach(() => {
    clock[Symbol.dispose]();
    server.close().closeAllConnections();
  });

  const openConnection = (): Socket =>
    connect((server.address() as AddressInfo).port, '127.0.0.1').resume();

  /** Sends a request on a keep-alive connection, and resolves when the headers have been replied. */
  async function beginResponse(
    client = openConnection(),
    request = GET,
  ): Promise<{response: ServerResponse; socket: Socket}> {
    client.write(request);
    const [{socket}, response] = await once(server, 'request');
    response.flushHeaders();
    return {response, socket};
  }

  /** Expects that the socket stays open while its client may use it, and is closed soon after. */
  async function expectClosedAfterKeepAlive(socket: Socket): Promise<void> {
    await clock.advance(KEEP_ALIVE_MS);
    expect(socket.destroyed, 'closed too early').to.equal(false);
    await clock.advance(2000);
    expect(socket.destroyed, 'closed in the end').to.equal(true);
  }

  it('keeps an idle connection for as long as its client may send a request', async () => {
    const {response, socket} = await beginResponse();
    await once(response.end(), 'close');

    const stopped = stop(LIMIT_MS);

    await expectClosedAfterKeepAlive(socket);
    await stopped;
  });

  for (const streamMs of [4000, 10_000]) {
    it(`counts that time from the end of a stream that goes on for ${streamMs} ms`, async () => {
      const {response, socket} = await beginResponse();

      const stopped = stop(LIMIT_MS);
      await clock.advance(streamMs);
      await once(response.end(), 'close');

      await expectClosedAfterKeepAlive(socket);
      await stopped;
    });
  }

  it('keeps an idle connection no longer because another connection of a pool is used', async () => {
    const client = openConnection();
    await once((await beginResponse(client)).response.end(), 'close');
    const idle = await beginResponse();
    await once(idle.response.end(), 'close');

    const stopped = stop(LIMIT_MS);
    await clock.advance(4000);
    await once((await beginResponse(client)).response.end(), 'close');
    await clock.advance(3000);

    expect(idle.socket.destroyed).to.equal(true);
    await stopped;
  });

  it('closes a connection whose upload ends long after an early reply', async () => {
    const client = openConnection();
    const upload = 'POST / HTTP/1.1\r\nHost: shop\r\nContent-Length: 1\r\n\r\n';
    const {response, socket} = await beginResponse(client, upload);
    await once(response.end(), 'close');

    const stopped = stop(LIMIT_MS);
    await clock.advance(8000);
    client.write('x');
    await once(response.req, 'end');
    await clock.advance(7000);

    expect(socket.destroyed).to.equal(true);
    await stopped;
  });

  it('lets a slow client read a large reply to its end', async () => {
    const client = openConnection().pause();
    const {response, socket} = await beginResponse(client);
    // More than the buffers of the system take.
    response.end(Buffer.alloc(64 * 1024 * 1024));

    const stopped = stop(LIMIT_MS);
    await clock.advance(10_000);
    expect(socket.destroyed).to.equal(false);
    client.resume();
    await once(response, 'close');

    await expectClosedAfterKeepAlive(socket);
    await stopped;
  });

  it('cuts off a stream at the limit', async () => {
    const {socket} = await beginResponse();

    const stopped = stop(LIMIT_MS);
    await clock.advance(LIMIT_MS - 1);
    expect(socket.destroyed).to.equal(false);
    await clock.advance(1);

    expect(socket.destroyed).to.equal(true);
    await stopped;
  });
});

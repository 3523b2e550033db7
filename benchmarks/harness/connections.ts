import {once} from 'node:events';
import {connect, type Socket} from 'node:net';
import {setTimeout as delay} from 'node:timers/promises';

const END_OF_HEADERS = '\r\n\r\n';

/**
 * A keep-alive connection to the server of http-server.ts. It is a plain socket, because the client
 * of `node:http` would take as much CPU as the server that is measured.
 */
class Connection {
  readonly opened: Promise<unknown>;
  readonly #socket: Socket;
  #response = '';
  #pending: {resolve(response: string): void; reject(error: Error): void} | undefined;

  /** The connection closes when the server's process ends. */
  constructor(port: number) {
    this.#socket = connect({host: '127.0.0.1', port, noDelay: true})
      .setEncoding('latin1')
      .on('data', (text: string) => this.#read(text))
      .on('close', () => this.#fail())
      // An error also closes the socket.
      .on('error', () => {});
    this.opened = once(this.#socket, 'connect');
  }

  /** Resolves to the response. Await each request before the next. */
  request(workMs: number): Promise<string> {
    return new Promise((resolve, reject) => {
      this.#pending = {resolve, reject};
      this.#response = '';
      if (this.#socket.closed) this.#fail();
      else this.#socket.write(`GET /${workMs} HTTP/1.1\r\nHost: localhost${END_OF_HEADERS}`);
    });
  }

  #read(text: string): void {
    const response = (this.#response += text);
    if (!response.endsWith(END_OF_HEADERS)) return;
    if (response.startsWith('HTTP/1.1 200')) this.#pending?.resolve(response);
    else this.#pending?.reject(new Error(response.split('\r\n')[0]));
  }

  #fail(): void {
    this.#pending?.reject(new Error('The server has closed a connection'));
  }
}

/** The clients of one HTTP server. */
export class Connections {
  readonly #port: number;
  readonly #idle: Connection[];

  static async open(port: number, count: number): Promise<Connections> {
    const all = Array.from({length: count}, () => new Connection(port));
    await Promise.all(all.map(({opened}) => opened));
    return new Connections(port, all);
  }

  private constructor(port: number, idle: Connection[]) {
    this.#port = port;
    this.#idle = idle;
  }

  /**
   * Makes `count` requests. Each connection sends its next request as soon as it has a response.
   *
   * @returns the requests per second
   */
  async saturate(count: number, workMs: number): Promise<number> {
    let unsent = count;
    const keepBusy = async (connection: Connection): Promise<void> => {
      while (unsent > 0) {
        unsent -= 1;
        await connection.request(workMs);
      }
    };
    const startedAt = performance.now();
    await Promise.all(this.#idle.map(keepBusy));
    return (1000 * count) / (performance.now() - startedAt);
  }

  /**
   * Makes `count` requests at random moments, whatever has become of the earlier ones, as users do.
   *
   * @returns for each request, by how many milliseconds it took longer than its work
   */
  async arrive(count: number, perSecond: number, chooseWorkMs: () => number): Promise<number[]> {
    const requests: Promise<number>[] = [];
    let dueAt = performance.now();
    while (requests.length < count) {
      while (performance.now() < dueAt) await delay(1);
      const request = this.#overheadMs(chooseWorkMs());
      // A failure is reported after the loop.
      request.catch(() => {});
      requests.push(request);
      dueAt -= (1000 * Math.log(1 - Math.random())) / perSecond;
    }
    return Promise.all(requests);
  }

  async #overheadMs(workMs: number): Promise<number> {
    const startedAt = performance.now();
    const connection = this.#idle.pop() ?? new Connection(this.#port);
    await connection.opened;
    const response = await connection.request(workMs);
    const tookMs = performance.now() - startedAt;
    this.#idle.push(connection);
    return tookMs - Number(/work-ms: (\S+)/.exec(response)?.[1]);
  }
}

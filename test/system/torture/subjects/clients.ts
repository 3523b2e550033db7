import {Redis as Redis5} from 'ioredis5';

/**
 * Without these settings, the other libraries would wait for a server that does not reply, while
 * the lock expires on the other servers.
 */
const FAIL_FAST = {enableOfflineQueue: false, maxRetriesPerRequest: 0, commandTimeout: 200};

/** Creates clients of ioredis 5, which the other libraries support. */
export function clientsOf(urls: readonly string[]): Redis5[] {
  return urls.map((url) => {
    const client = new Redis5(url, {...FAIL_FAST, retryStrategy: () => 50});
    client.on('error', () => {});
    return client;
  });
}

export function disconnect(clients: readonly Redis5[]): void {
  for (const client of clients) client.disconnect();
}

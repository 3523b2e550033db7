// Holds a lock, rests, and ends without closing its locker. Prints how many subscriptions it has had
// after the rest, and how long its end has taken. Arguments: a key of `CLIENTS`, and the URLs.
import {Cluster, Redis} from 'ioredis';
import {setTimeout as sleep} from 'node:timers/promises';
import {createClient, createCluster} from 'redis';

import {loadHoldfast} from '../../support/built-package.ts';

const [kind = '', ...urls] = process.argv.slice(2);
const [url = ''] = urls;

const CLIENTS = {
  'ioredis, closed'(client = new Redis(url)) {
    return {client, end: () => client.quit()};
  },
  'ioredis, unreferenced'(client = new Redis(url)) {
    return {client, end: () => client.stream.unref()};
  },
  'a Cluster of ioredis, closed'(client = new Cluster(urls)) {
    return {client, end: () => client.quit()};
  },
  async 'redis, closed'(client = createClient({url})) {
    return {client: await client.connect(), end: () => client.close()};
  },
  async 'redis, unreferenced'(client = createClient({url})) {
    return {client: await client.connect(), end: () => client.unref()};
  },
  async 'a Cluster of redis, closed'(client = createCluster({rootNodes: [{url}]})) {
    return {client: await client.connect(), end: () => client.close()};
  },
};

const {Locker} = await loadHoldfast();
const {client, end} = await CLIENTS[kind as keyof typeof CLIENTS]();
const locker = new Locker(client);

/** Resolves to the number of subscriptions to a channel. */
async function countSubscriptions(channel: string): Promise<number> {
  const servers = urls.map((each) => new Redis(each));
  const replies = await Promise.all(servers.map((server) => server.pubsub('NUMSUB', channel)));
  for (const server of servers) server.disconnect();
  return replies.reduce((sum, [, count]) => sum + Number(count), 0);
}

const channel = await locker.using(crypto.randomUUID(), async ({token}) => {
  const own = `holdfast:${token.slice(0, 12)}`;
  while ((await countSubscriptions(own)) === 0) await sleep(50);
  return own;
});
await sleep(2500);
const subscriptions = await countSubscriptions(channel);

await end();
const endedAt = performance.now();
process.on('exit', () => {
  console.log(JSON.stringify({subscriptions, endMs: performance.now() - endedAt}));
});

// Four processes share an OAuth token. The provider accepts each refresh token only once, and
// replies with the next one. So only one process may refresh, and no reply may get lost.
import {fork} from 'node:child_process';
import {randomUUID} from 'node:crypto';
import {once} from 'node:events';
import {createServer} from 'node:http';
import {text} from 'node:stream/consumers';

import {Locker} from 'holdfast';
import {Redis} from 'ioredis';

import {startRedis} from './redis.js';

/** Returns an access token. In this example, Redis is also the database for the refresh token. */
function getAccessToken({locker, database, provider, account}) {
  async function refresh() {
    // Read under the lock, because the previous holder has replaced the refresh token.
    const refreshToken = await database.get(`refresh-token:${account}`);
    // Pass no `signal`: an aborted request would discard the only copy of the next refresh token.
    const response = await fetch(provider, {
      method: 'POST',
      body: new URLSearchParams({grant_type: 'refresh_token', refresh_token: refreshToken}),
    });
    if (!response.ok) throw new Error(`The refresh has failed: ${await response.text()}`);
    const reply = await response.json();
    // Store before returning, because the result of `once` expires.
    await database.set(`refresh-token:${account}`, reply.refresh_token);
    return {accessToken: reply.access_token, expiresInSeconds: reply.expires_in};
  }

  // Set no `maxHoldMs`: after that time, a second process would send the used refresh token.
  return locker.once(`oauth:${account}`, refresh, {
    keepMs: (token) => Math.floor(0.9 * token.expiresInSeconds * 1000),
    timeoutMs: 60_000,
  });
}

/** Runs in each process: five requests need an access token at the same time. */
async function serveRequests(address, provider, account) {
  process.once('disconnect', () => process.exit());
  const database = new Redis(address);
  const locker = new Locker(database);
  // `Promise.all` would end this process at the first error, while a refresh may still be running.
  const results = await Promise.allSettled(
    Array.from({length: 5}, () => getAccessToken({locker, database, provider, account})),
  );
  process.send(results.map(({value, reason}) => value?.accessToken ?? String(reason)));
}

/** Starts a stand-in for the provider, and returns its URL. */
async function startProvider(firstRefreshToken) {
  let valid = firstRefreshToken;
  let refreshes = 0;
  const reply = (form, response) => {
    if (form.get('refresh_token') !== valid) return response.writeHead(400).end('invalid_grant');
    valid = randomUUID();
    refreshes += 1;
    const tokens = {access_token: `token ${refreshes}`, refresh_token: valid, expires_in: 60};
    return response.end(JSON.stringify(tokens));
  };
  const server = createServer((request, response) => {
    void text(request).then((body) => reply(new URLSearchParams(body), response));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${server.address().port}`;
}

/** Lets four processes ask for an access token, and again after that token has expired. */
async function startFleet() {
  const address = await startRedis();
  const database = new Redis(address);
  const locker = new Locker(database);
  const account = randomUUID();
  // The user's authorisation gives you the first refresh token.
  const firstRefreshToken = randomUUID();
  await database.set(`refresh-token:${account}`, firstRefreshToken);
  const provider = await startProvider(firstRefreshToken);

  for (let round = 0; round < 2; round += 1) {
    const processes = Array.from({length: 4}, () =>
      fork(import.meta.filename, [address, provider, account]),
    );
    const messages = await Promise.all(processes.map((each) => once(each, 'message')));
    const tokens = messages.flatMap(([message]) => message);
    console.log(`${tokens.length} requests in 4 processes got: ${[...new Set(tokens)].join(', ')}`);
    await locker.forget(`oauth:${account}`); // as if the access token had expired
  }
  await database.del(`refresh-token:${account}`);
  process.exit();
}

const args = process.argv.slice(2);
if (args.length === 0) await startFleet();
else await serveRequests(...args);

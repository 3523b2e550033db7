import {expect} from 'chai';
import {execFile} from 'node:child_process';
import {readdirSync} from 'node:fs';
import {promisify} from 'node:util';

import type {RedisServer} from '../support/servers/redis-server.js';
import {startRedis} from '../support/servers/start-redis.js';
import {ROOT} from '../support/pages/pages.js';

const run = promisify(execFile);

const FOLDER = `${ROOT}docs/examples/`;

/** What each example prints at least. */
const EXAMPLES: Readonly<Record<string, readonly RegExp[]>> = {
  'charge-once': [/5 requests, 1 charge\n/],
  cron: [/3 minutes, 3 machines, 3 reports\n/],
  'fenced-writer': [/wakes up, and writes: false\nthe balance is 200\n/],
  leader: [/was killed; process [AB] leads \d+ ms later\nthe fencing token grew: true\n/],
  // On a busy machine fewer calls start in a second.
  'two-limits': [/60 requests, at most [1-5] at a time and (?:1?\d|20) a second\n/],
  'worker-number': [
    /pod-b has number 1\npod-b was killed\npod-c has number 2\npod-b has number 1\n/,
  ],
  'refresh-token': [/^20 requests in 4 processes got: token 1\n20 requests .* got: token 2\n$/],
};

// Files that examples share.
const PARTS = ['redis'];

describe('the examples', function () {
  this.timeout(120_000);

  let redis: RedisServer;
  /** What the examples print. They mostly wait, so they run at the same time. */
  let outputs: ReadonlyMap<string, Promise<{readonly stdout: string}>>;

  before(async () => {
    redis = await startRedis();
    const env = {...process.env, REDIS_URL: redis.url};
    outputs = new Map(
      Object.entries(EXAMPLES).map(([name]) => {
        const output = run(process.execPath, [`${FOLDER}${name}.js`], {env});
        // Its test reports it.
        output.catch(() => {});
        return [name, output];
      }),
    );
  });

  after(() => redis.stop());

  it('are all run here', () => {
    const files = readdirSync(FOLDER).flatMap((file) => /^(.+)\.js$/.exec(file)?.[1] ?? []);

    expect(files).to.have.members([...Object.keys(EXAMPLES), ...PARTS]);
  });

  for (const [name, expected] of Object.entries(EXAMPLES)) {
    it(`do what they say: ${name}`, async () => {
      const {stdout = ''} = (await outputs.get(name)) ?? {};

      for (const pattern of expected) expect(stdout).to.match(pattern);
    });
  }
});

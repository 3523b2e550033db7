// The webhook, the health check and the migrations of Recipes, each in processes of their own.
import {expect} from 'chai';
import {Redis} from 'ioredis';
import type {ServerResponse} from 'node:http';

import {concurrentTests} from '../../support/concurrent-tests.ts';
import {at} from '../../support/nodes.ts';
import {blocksWithImports, type CodeBlock} from '../../support/pages/code-blocks.ts';
import {installedCopyOf, transpilePages} from '../../support/pages/compiled-pages.ts';
import {Programs, type Program} from '../../support/pages/programs.ts';
import {Postgres} from '../../support/servers/postgres.ts';
import {startProxy, type Proxy} from '../../support/servers/proxy.ts';
import type {RedisServer} from '../../support/servers/redis-server.ts';
import {startRedis} from '../../support/servers/start-redis.ts';
import {until} from '../../support/until.ts';
import {MockApi, PATIENCE_MS} from '../support/mock-api.ts';
import {untilLogged} from '../support/troubles.ts';
import {PACKAGES} from './support/load-package.ts';
import {connectTo} from './support/postgres.ts';

const RECIPES = blocksWithImports(({file}) =>
  ['webhook.ts', 'health.ts', 'migrate.ts'].includes(file),
);

const SETUP = `
  import {Locker} from 'holdfast';
  import {Redis} from 'ioredis';
  import pg from 'pg';
  const {API_URL, DATABASE_URL, TTL_MS} = process.env;
  const locker = new Locker(new Redis().on('error', () => {}), {ttlMs: Number(TTL_MS)});
  const db = new pg.Pool({connectionString: DATABASE_URL});`;

/** Prints its port. Its call to the provider ignores the signal, like a process that is paused. */
const SERVER = `${SETUP}
  import {createServer} from 'node:http';
  import {health} from './health.ts';
  import {onWebhook} from './webhook.ts';
  const fetchStatus = async () => (await fetch(API_URL)).text();
  const server = createServer(async ({url}, response) => {
    const reply = url === '/webhook' ? onWebhook(locker, db, '7', fetchStatus) : health(locker, url);
    response.writeHead((await reply).status).end();
  }).listen(0, '127.0.0.1', () => console.log(server.address().port));`;

/** Has one migration, whose transaction stays open until the API answers. */
const STARTUP = `${SETUP}
  import {migrate} from './migrate.ts';
  await migrate(locker, async () => {
    const {rows} = await db.query("select to_regclass('invoice') as found");
    if (rows[0].found !== null) return;
    // Another lock is lost during the migration.
    await locker.acquire('other:' + process.pid, {maxHoldMs: 1});
    const session = await db.connect();
    await session.query('begin; create table invoice (id int)');
    if (!(await fetch(API_URL)).ok) throw new Error('The migration has failed');
    await session.query('commit');
  });
  console.log('listening');
  locker.on('lost', () => console.log('lost'));
  await locker.acquire('later:' + process.pid, {maxHoldMs: 1});`;

const programOf = (file: string, code: string): CodeBlock => ({...at(RECIPES, 0), file, code});

/** For a process whose lock must expire during the test. */
const SHORT_TTL = {TTL_MS: '3000'};

interface Scene extends AsyncDisposable {
  readonly api: MockApi;
  readonly server: RedisServer;
  /** The processes reach Redis through this proxy. */
  readonly proxy: Proxy;
  /** Bypasses the proxy. */
  readonly redis: Redis;
  readonly run: (name: 'server' | 'startup', env?: NodeJS.ProcessEnv) => Program;
  /** What the webhook has stored. */
  readonly statuses: () => Promise<readonly unknown[]>;
}

interface WebServer extends Program {
  readonly statusOf: (path: string) => Promise<number>;
}

async function serve({run}: Scene, env?: NodeJS.ProcessEnv): Promise<WebServer> {
  const program = run('server', env);
  await until(() => program.lines.length > 0, PATIENCE_MS);
  const origin = `http://127.0.0.1:${program.lines[0]}`;
  return {...program, statusOf: async (path) => (await fetch(origin + path)).status};
}

async function callOf({api}: Scene, index: number): Promise<ServerResponse> {
  await api.untilCalls(index + 1);
  return at(api.calls, index);
}

const untilWaiting = ({redis}: Scene, name: string): Promise<void> =>
  until(async () => (await redis.exists(`{lock:${name}}:queue`)) === 1, PATIENCE_MS);

const untilPrinted = ({lines}: Program, line: string): Promise<void> =>
  until(() => lines.includes(line), PATIENCE_MS);

function cutOff({proxy}: Scene): void {
  proxy.refuse();
  proxy.cut();
}

describe('the recipes for what a service needs next', () => {
  let folder: string;
  let postgres: Postgres;
  let databases = 0;
  const test = concurrentTests({atATime: 3});

  before(async () => {
    const programs = [programOf('server.ts', SERVER), programOf('startup.ts', STARTUP)];
    folder = await installedCopyOf(
      await transpilePages('service-needs', [...RECIPES, ...programs], PACKAGES),
    );
    postgres = await Postgres.start();
  });

  after(() => postgres?.stop());

  async function startScene(): Promise<Scene> {
    databases += 1;
    const database = `scene_${databases}`;
    await postgres.rows(`create database ${database}`);
    const DATABASE_URL = new URL(database, postgres.url).href;
    const pool = connectTo(DATABASE_URL);
    const table = /\/\/ (create table .*)/.exec(RECIPES.map(({code}) => code).join('\n'))?.[1];
    await pool.query(table ?? expect.fail('The webhook has no table'));
    // The application has made the row itself, before the first webhook.
    await pool.query("insert into subscription (id) values ('7')");
    const server = await startRedis();
    const proxy = await startProxy(server);
    const redis = new Redis(server.url).on('error', () => {});
    const api = await MockApi.start();
    const env = {REDIS_0: proxy.url, API_URL: api.url, DATABASE_URL, TTL_MS: '60000'};
    const programs = new Programs(folder, {...process.env, ...env});
    return {
      api,
      server,
      proxy,
      redis,
      run: (name, more) => programs.run(name, more, 'pipe'),
      statuses: async () =>
        (await pool.query('select status from subscription where status is not null')).rows.map(
          (row) => row['status'],
        ),
      async [Symbol.asyncDispose]() {
        programs.killAll();
        api[Symbol.dispose]();
        redis.disconnect();
        await Promise.all([pool.end(), proxy.stop(), server.stop()]);
      },
    };
  }

  test('a webhook in a second process asks the provider only after the first has stored', async () => {
    await using scene = await startScene();
    const [first, second] = await Promise.all([serve(scene), serve(scene)]);
    const replies = [first.statusOf('/webhook')];
    const slow = await callOf(scene, 0);
    replies.push(second.statusOf('/webhook'));
    await untilWaiting(scene, 'subscription:7');
    expect(scene.api.calls).to.have.lengthOf(1);

    slow.end('active');
    (await callOf(scene, 1)).end('cancelled');

    expect(await Promise.all(replies)).to.deep.equal([200, 200]);
    expect(await scene.statuses()).to.deep.equal(['cancelled']);
  });

  test('a webhook that has lost its lock does not overwrite a newer state', async () => {
    await using scene = await startScene();
    const [first, second] = await Promise.all([serve(scene), serve(scene)]);
    const late = first.statusOf('/webhook');
    const slow = await callOf(scene, 0);
    await scene.redis.del('lock:subscription:7');
    const reply = second.statusOf('/webhook');
    (await callOf(scene, 1)).end('cancelled');
    expect(await reply).to.equal(200);

    slow.end('active');

    expect(await late).to.equal(503);
    expect(await scene.statuses()).to.deep.equal(['cancelled']);
  });

  test('a webhook is not confirmed before a crash, and works when it is sent again', async () => {
    await using scene = await startScene();
    const [first, second] = await Promise.all([serve(scene, SHORT_TTL), serve(scene)]);
    const cut = first.statusOf('/webhook').catch(() => 'no reply');
    await callOf(scene, 0);

    first.child.kill('SIGKILL');
    const reply = second.statusOf('/webhook');
    (await callOf(scene, 1)).end('active');

    expect([await cut, await reply]).to.deep.equal(['no reply', 200]);
    expect(await scene.statuses()).to.deep.equal(['active']);
  });

  test('while Redis is down, a webhook and the check of locks fail, but the probe passes', async () => {
    await using scene = await startScene();
    const {statusOf} = await serve(scene);
    cutOff(scene);

    const statuses = await Promise.all(['/webhook', '/health/locks', '/health'].map(statusOf));

    expect(statuses).to.deep.equal([503, 503, 200]);
    expect(scene.api.calls).to.have.lengthOf(0);
    await scene.proxy.accept();
    await until(async () => (await statusOf('/health/locks')) === 200, PATIENCE_MS);
  });

  test('the probe passes in a recovery pause, and the check of locks after it', async () => {
    await using scene = await startScene();
    const web = await serve(scene);
    expect(await web.statusOf('/health/locks')).to.equal(200);

    await scene.server.restart({keepData: true});

    expect(await web.statusOf('/health/locks')).to.equal(503);
    await untilLogged(web, /HOLDFAST_RECOVERY/);
    expect(await web.statusOf('/health')).to.equal(200);
    await until(async () => (await web.statusOf('/health/locks')) === 200, PATIENCE_MS);
  });

  test('the check of locks passes after a crash in another check, and fails if Redis is full', async () => {
    await using scene = await startScene();
    const [first, second] = await Promise.all([serve(scene), serve(scene)]);
    expect(await first.statusOf('/health/locks')).to.equal(200);
    scene.proxy.hold('toClient');
    const cut = first.statusOf('/health/locks').catch(() => {});
    await until(async () => (await scene.redis.keys('lock:health*')).length > 0);
    first.child.kill('SIGKILL');
    await cut;
    scene.proxy.release();
    expect(await second.statusOf('/health/locks')).to.equal(200);

    await scene.redis.config('SET', 'maxmemory', '1');

    expect(await second.statusOf('/health/locks')).to.equal(503);
  });

  test('one of two processes migrates, and the other listens only afterwards', async () => {
    await using scene = await startScene();
    const programs = [scene.run('startup'), scene.run('startup')];
    const migration = await callOf(scene, 0);
    await untilWaiting(scene, 'migrations');
    expect(programs.flatMap(({lines}) => lines)).to.deep.equal([]);

    migration.end();

    // A lock that is lost after the migrations does not end the process.
    await Promise.all(programs.map((program) => untilPrinted(program, 'lost')));
    expect(scene.api.calls).to.have.lengthOf(1);
  });

  test('the next process repeats a migration after a crash', async () => {
    await using scene = await startScene();
    const first = scene.run('startup', SHORT_TTL);
    await callOf(scene, 0);
    const second = scene.run('startup');

    first.child.kill('SIGKILL');
    (await callOf(scene, 1)).end();

    await untilPrinted(second, 'listening');
  });

  test('a migration that fails ends its process with its own error', async () => {
    await using scene = await startScene();
    const program = scene.run('startup');
    await callOf(scene, 0);

    scene.api.fail();

    expect([await program.exit, program.lines]).to.deep.equal([1, []]);
    expect(program.errorLines.join('\n')).to.include('The migration has failed');
  });

  test('a process that loses Redis in a migration exits, and the next waits for Redis', async () => {
    await using scene = await startScene();
    const first = scene.run('startup', SHORT_TTL);
    await callOf(scene, 0);

    cutOff(scene);
    const second = scene.run('startup');

    await until(() => first.child.exitCode === 1, PATIENCE_MS);
    await untilLogged(second, /HOLDFAST_OUTAGE/);
    expect([first.lines, second.lines, scene.api.calls.length]).to.deep.equal([[], [], 1]);
    await scene.proxy.accept();
    (await callOf(scene, 1)).end();
    await untilPrinted(second, 'listening');
  });
});

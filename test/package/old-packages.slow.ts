// Installs the tarball with real package managers, in projects that have old versions of its peers.
import {expect} from 'chai';

import {packInto} from '../support/pack.ts';
import {Project} from '../support/project.ts';
import {rejectionOf} from '../support/rejection.ts';
import type {RedisServer} from '../support/servers/redis-server.ts';
import {startRedis} from '../support/servers/start-redis.ts';
import {installTool} from '../support/tools.ts';
import {WITH_REQUIRE} from './support/programs.ts';

const OLD_PACKAGES = {
  '@opentelemetry/api': '1.8.0',
  ioredis: '4.31.0',
  redis: '4.7.1',
  'wasmoon-lua5.1': '1.18.10',
};

type Install = (project: Project) => Promise<unknown>;

/** Each of these fails if a package does not fit the range of a peer dependency. */
const INSTALLERS: Readonly<Record<string, Install>> = {
  npm: (project) => project.run('npm', ['install', '--no-audit', '--no-fund', '--prefer-offline']),
  async pnpm(project) {
    // Without hoisting, holdfast finds only the packages that it declares.
    await project.write({'pnpm-workspace.yaml': 'strictPeerDependencies: true\nhoist: false\n'});
    const pnpm = `${await installTool('pnpm@12.32.0')}/.bin/pnpm`;
    return project.run(pnpm, ['install', '--prefer-offline']);
  },
};

const INSTRUMENT = `new (require('holdfast/opentelemetry').HoldfastInstrumentation)()`;
const LOCK_IN_MEMORY = `new Locker(new (require('holdfast/testing').MemoryRedis)()).using('a', () => {})`;

/** Evaluates an expression in a project, and resolves to "works" or to the message of its error. */
function outcomeOf(project: Project, expression: string): Promise<string> {
  const program = `const {Locker} = require('holdfast');
    Promise.try(() => ${expression}).then(() => 'works', (error) => error.message).then(console.log);`;
  return project.run(process.execPath, ['--eval', program]);
}

async function projectWith(
  install: Install,
  packages: Readonly<Record<string, string>>,
): Promise<Project> {
  const project = await Project.empty();
  const dependencies = {...packages, holdfast: `file:${await packInto(project.folder)}`};
  await project.write({'package.json': JSON.stringify({private: true, dependencies})});
  await install(project);
  return project;
}

for (const [installer, install] of Object.entries(INSTALLERS)) {
  describe(`the package, installed by ${installer}`, function () {
    this.timeout(120_000);

    let server: RedisServer;
    let env: NodeJS.ProcessEnv;

    before(async () => {
      server = await startRedis();
      env = {REDIS_URL: server.url};
    });

    after(() => server?.stop());

    const runCommand = (project: Project): Promise<string> =>
      project.run('node_modules/.bin/holdfast', ['run', 'command', '--', 'echo', 'ran'], env);

    it('names the version that it needs when an old package is used', async () => {
      await using project = await projectWith(install, OLD_PACKAGES);

      expect(
        await outcomeOf(project, `new Locker(new (require('ioredis'))({lazyConnect: true}))`),
      ).to.include('ioredis in version 5.3 or later');
      expect(await outcomeOf(project, `new Locker(require('redis').createClient())`)).to.include(
        'redis in version 5 or later',
      );
      expect(await outcomeOf(project, INSTRUMENT)).to.include('@opentelemetry/api 1.9 or later');
      expect(await outcomeOf(project, LOCK_IN_MEMORY)).to.include('wasmoon-lua5.1@1.18.13');
      expect(String(await rejectionOf(runCommand(project))))
        .to.include('ioredis 4.31.0 is older than 5.3')
        .and.include('redis 4.7.1 is older than 5');
    });

    it('finds iovalkey beside old clients, in the worker thread and the command line', async () => {
      await using project = await projectWith(install, {...OLD_PACKAGES, iovalkey: '0.4.0'});
      await project.write({'app.cjs': WITH_REQUIRE.replace('ioredis', 'iovalkey')});

      expect(await project.run(process.execPath, ['app.cjs'], env)).to.equal('true');
      expect(await runCommand(project)).to.equal('ran');
    });

    it('finds ioredis, OpenTelemetry and Lua beside redis 4', async () => {
      await using project = await projectWith(install, {
        '@opentelemetry/api': '1.9.0',
        ioredis: '5.3.0',
        redis: OLD_PACKAGES.redis,
        'wasmoon-lua5.1': '1.18.13',
      });
      await project.write({'app.cjs': WITH_REQUIRE});

      expect(await project.run(process.execPath, ['app.cjs'], env)).to.equal('true');
      expect(await runCommand(project)).to.equal('ran');
      expect(await outcomeOf(project, INSTRUMENT)).to.equal('works');
      expect(await outcomeOf(project, LOCK_IN_MEMORY)).to.equal('works');
    });
  });
}

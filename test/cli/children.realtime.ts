import {expect} from 'chai';
import type {Redis} from 'ioredis';

import {isRunning} from '../support/is-running.js';
import {newName} from '../support/names.js';
import {at, keyOf} from '../support/nodes.js';
import {oneNode} from '../support/topologies.js';
import {until} from '../support/until.js';
import {holdfast, type Holdfast} from './support/holdfast.js';

describe('the processes that the command of `holdfast run` has started', () => {
  let redis: Redis;
  let name: string;
  let one: Holdfast;
  /** A child of the command that ignores SIGTERM. */
  let stubborn: number;

  /** Runs a shell that SIGTERM ends at once, and resolves when its child ignores SIGTERM. */
  async function start(options: readonly string[]): Promise<void> {
    const {place, direct} = await oneNode.get();
    [redis, name] = [at(direct, 0), newName()];
    const script = `sh -c 'trap "" TERM; echo $$ $PPID; exec sleep 60'; echo never`;
    one = holdfast(place.urls, ['run', name, ...options, '--shell', '--', script]);
    await until(() => one.stdout.includes('\n'), 40_000);
    stubborn = Number.parseInt(one.stdout, 10);
  }

  afterEach(() => {
    if (isRunning(stubborn)) process.kill(stubborn, 'SIGKILL');
  });

  it('keep the lock until they have ended, after a signal that ends the command', async () => {
    await start(['--ttl', '2s']);
    const shell = Number(one.stdout.split(' ')[1]);

    one.child.kill('SIGTERM');
    await until(() => !isRunning(shell));
    // Only a renewal raises the TTL, and only a release takes it below 0.
    let lastMs = await redis.pttl(keyOf(name));
    await until(async () => {
      const beforeMs = lastMs;
      lastMs = await redis.pttl(keyOf(name));
      return lastMs > beforeMs || lastMs < 0;
    });
    expect(lastMs, 'the TTL of the lock').to.be.above(0);
    process.kill(stubborn, 'SIGKILL');

    expect(await one.ended).to.equal(143);
    expect(await redis.exists(keyOf(name))).to.equal(0);
  });

  it('are gone before a short lock expires, when holdfast is killed', async () => {
    await start(['--ttl', '900ms', '--grace', '10ms']);

    one.child.kill('SIGKILL');
    await until(async () => (await redis.exists(keyOf(name))) === 0);

    expect(isRunning(stubborn)).to.equal(false);
  });
});

describe('a background job that outlives Ctrl-C, under `holdfast run`', () => {
  let job: number;

  afterEach(() => {
    if (isRunning(job)) process.kill(job, 'SIGKILL');
  });

  it('is awaited with a message, and ends at the next Ctrl-C although it ignores SIGTERM', async () => {
    const {place, direct} = await oneNode.get();
    const name = newName();
    // A shell starts its background jobs with SIGINT ignored.
    const script = `sh -c 'trap "echo terminated" TERM; echo $$ $PPID; while :; do sleep 1; done' & wait`;
    const one = holdfast(place.urls, ['run', name, '--grace', '2s', '--shell', '--', script]);
    await until(() => one.stdout.includes('\n'), 40_000);
    job = Number.parseInt(one.stdout, 10);
    const shell = Number(one.stdout.split(' ')[1]);

    one.child.kill('SIGINT');
    await until(() => !isRunning(shell));
    // npm passes a Ctrl-C on that holdfast has got from the terminal already.
    if (one.stderr === '') one.child.kill('SIGINT');
    await until(() => one.stderr.includes('Ctrl-C or SIGINT now ends them'));
    expect(one.stdout).to.not.include('terminated');
    expect(await at(direct, 0).exists(keyOf(name))).to.equal(1);
    one.child.kill('SIGINT');

    expect(await one.ended).to.equal(130);
    expect(one.stdout).to.include('terminated');
    expect(isRunning(job)).to.equal(false);
    expect(await at(direct, 0).exists(keyOf(name))).to.equal(0);
  });
});

// Two processes take part in one election. The leader is killed, and the other process takes over.
import {fork} from 'node:child_process';
import {once} from 'node:events';

import {Locker} from 'holdfast';
import {LeaderElection} from 'holdfast/election';
import {Redis} from 'ioredis';

import {startRedis} from './redis.js';

const [, , name, address, election] = process.argv;

if (name === undefined) await supervise();
else await campaign();

/** Leads whenever nobody else does. */
async function campaign() {
  const locker = new Locker(new Redis(address), {ttlMs: 1000});
  process.once('disconnect', () => process.exit());
  for await (const term of new LeaderElection(locker, election).terms()) {
    process.send({fence: term.fence});
    // `once` would wait for ever if the term had ended already.
    if (!term.signal.aborted) await once(term.signal, 'abort');
  }
}

/** Starts the candidates, kills the first leader, and waits for the second one. */
async function supervise() {
  const url = await startRedis();
  const candidates = ['process A', 'process B'].map((each) => ({
    each,
    child: fork(import.meta.filename, [each, url, `scheduler:${process.pid}`]),
  }));
  const nextLeader = () =>
    Promise.race(
      candidates.map(async ({each, child}) => {
        const [{fence}] = await once(child, 'message');
        return {each, child, fence};
      }),
    );
  const first = await nextLeader();
  console.log(`${first.each} leads`);
  const next = nextLeader();
  first.child.kill('SIGKILL');
  const killedAt = Date.now();
  const second = await next;
  console.log(`${first.each} was killed; ${second.each} leads ${Date.now() - killedAt} ms later`);
  console.log(`the fencing token grew: ${second.fence > first.fence}`);
  process.exit();
}

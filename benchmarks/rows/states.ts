// The two states of a real service that a warm loop hides; src/common/runtime/v8.ts has the causes.
import type {WorkerProcess} from '../harness/processes.ts';
import {alone, record, type Row, type Run} from '../harness/run.ts';
import {pipelining, type Subject} from '../harness/subjects.ts';

const PEER = 'redis-semaphore';
const PROCESSES = 5;

/** Takes so many free locks, so many at a time. Resolves to the CPU time for each, in µs. */
type Loop = (count: number, inFlight: number) => Promise<number>;

export const idle: Row = {
  title: 'CPU of the first 500 locks after an idle time',
  isDetail: true,
  measure: (run) =>
    measureScene(run, {atMost: 1.4, settings: (peer) => [peer]}, async (loop, worker) => {
      await loop(10_000, 1);
      await worker.call('rest', run.isQuick ? 0 : 400);
      return loop(500, 1);
    }),
};

export const burst: Row = {
  title: 'CPU of 64 loops after one burst of 2000 locks',
  isDetail: true,
  measure: (run) =>
    measureScene(run, {atMost: 1, settings: (peer) => [peer, pipelining(peer)]}, async (loop) => {
      await loop(6000, 2000);
      await loop(20_000, 64);
      return loop(20_000, 64);
    }),
};

/** Plays a scene in new processes, because V8 never forgets a burst. */
async function measureScene(
  run: Run,
  {atMost, settings}: {readonly atMost: number; readonly settings: (peer: Subject) => Subject[]},
  play: (loop: Loop, worker: WorkerProcess) => Promise<number>,
): Promise<void> {
  const lines = {us: run.line('a lock', {unit: 'µs', over: PEER, atMost})};
  const subjects = [...run.ours, ...run.peers.filter(({name}) => name === PEER).flatMap(settings)];
  await alone(run, subjects, PROCESSES, {keepAlive: true}, async (subject, worker) => {
    const loop: Loop = async (wanted, inFlight) => {
      const count = run.isQuick ? 1 : wanted;
      const before = await worker.call('cpuUs');
      await worker.call('pairs', subject, {count, inFlight, forMs: Infinity});
      return ((await worker.call('cpuUs')) - before) / count;
    };
    record(lines, subject, {us: await play(loop, worker)});
  });
}

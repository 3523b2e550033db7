// The worker thread of holdfast, whose clock jumps by half a TTL when the thread has got its lease.
// So a lock with a long TTL is renewed at once.
import type {KeepMessage} from '#internal/keep-alive/worker/messages.js';
import {parentPort} from 'node:worker_threads';

const realNow = performance.now.bind(performance);
let aheadMs = 0;
performance.now = () => realNow() + aheadMs;

await import('#internal/keep-alive/worker/thread.js');

parentPort?.once('message', ({ttlMs}: KeepMessage) => (aheadMs = ttlMs / 2));

// A term that ends because its renewals came too late is no error of the leader's function, so
// neither `onError` nor an event of the election reports it. Without this warning, a leader could
// be interrupted again and again with nothing in the log.

import {nameInError} from '../common/printable.js';
import {warnOnce} from '../common/runtime.js';
import type {CauseOfDelay} from '../common/term-host.js';
import type {ElectionSettings} from './options.js';

const BLOCKED = 'the event loop was blocked, or the process stopped';

/** Warns once for each election and cause. `cause` is undefined if the locker cannot tell. */
export function warnOfLateRenewal(
  election: string,
  cause: CauseOfDelay | undefined,
  settings: ElectionSettings,
): void {
  warnOnce(
    `A term of the election ${nameInError(election)} has ended, because its lock was not renewed in time: ${explain(cause, settings)}`,
    'HOLDFAST_TERM',
  );
}

function explain(cause: CauseOfDelay | undefined, {ttlMs, keepAlive}: ElectionSettings): string {
  const longerTtl = `a \`ttlMs\` above ${ttlMs}`;
  if (cause === undefined) {
    return `either Redis was slow, or ${BLOCKED}. Give the election ${longerTtl}`;
  }
  if (cause === 'redis') {
    return `Redis did not confirm the renewals. Check that Redis is reachable and replies quickly, or give the election ${longerTtl}`;
  }
  return keepAlive === 'worker'
    ? `${BLOCKED}, and the worker thread did not renew the lock either. Raise the locker's \`stallMs\`, or give the election ${longerTtl}`
    : `${BLOCKED}. Give the election \`keepAlive: "worker"\`, or ${longerTtl}`;
}

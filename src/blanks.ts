// One object of each class of which only a running call has objects; see common/runtime/v8.ts.

/* oxlint-disable typescript/no-unsafe-never -- the placeholder stands for every type */

import {Caller} from './acquire/caller.ts';
import {Acquired, PendingCall} from './acquire/pending-call.ts';
import {Waiter} from './acquire/waiter.ts';
import {ListLink} from './common/collections/ordered-list.ts';
import {Deadline} from './common/time/deadline.ts';
import {Wait} from './issuer.ts';
import {Renewal} from './keep-alive/heartbeat.ts';
import {Release} from './lease/releases.ts';
import {Vote} from './lease/vote.ts';
import {Hold} from './lock/hold.ts';
import {OnceCall} from './once/call.ts';
import {Group} from './once/group.ts';
import {ResultReader} from './once/once.ts';
import {Delivery} from './redis/node/delivery/delivery.ts';
import {SingleCall} from './redis/node/single-calls.ts';
import {Flight} from './redis/node/traffic.ts';
import {Batch} from './redis/requests/batch.ts';
import {Block, RunningSection} from './sections/running-sections.ts';
import {Permits} from './semaphore/permits.ts';
import {Semaphore} from './semaphore/semaphore.ts';
import {RateLimit} from './rate-limit/rate-limit.ts';
import {CallGroup, CheckedCall} from './rate-limit/checked-call.ts';

/** `_` stands for any argument. */
export const makeBlanks = (_: never): readonly object[] => [
  new Wait(_, _, _),
  new Caller(_, _, _, _),
  new PendingCall(_),
  new Acquired(_, _),
  // A waiter makes a lease and an attempt.
  new Waiter(_, _, _),
  new Hold(_, _, _, _),
  new Renewal(_, _),
  new Block(_, _),
  new RunningSection(_, _, _),
  new Release(_, _, _, _, _, _),
  new Vote(_, _, _, _),
  new Batch(_),
  new SingleCall(_),
  new Delivery(_, _),
  new Flight(_),
  new ListLink(_),
  new Deadline(Infinity, []),
  new Group(_),
  new OnceCall(_, _, _),
  new ResultReader(_),
  new Semaphore(_),
  new Permits(_, '', 1),
  new RateLimit(_, _, _, _),
  // With an aborted signal, the group starts no timer.
  new CallGroup(_, Infinity, undefined, AbortSignal.abort()),
  new CheckedCall(_, _),
];

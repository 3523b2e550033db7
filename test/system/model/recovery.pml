/*
 * The pause and the reclaim on one node: master-check.ts, reclaim.ts, and the scripts that grant, extend, reclaim and release.
 *
 * There is one master at a time. A successor has no data, or the data of any earlier moment. Each locker recognises a successor
 * when it meets one, so the marker is left out. The pause is that of the caller with the shortest TTL.
 *
 * There is no clock: a lease and a pause may end at any moment. A key either lasts as long as its lease is valid, or may expire at
 * any moment. So the model does not show for how long a reclaim sets a key. Fencing counters do not expire, and the clock of a
 * successor is above all earlier counts.
 *
 * Leases are granted in the order of their numbers. A reply, and the notification of a release by force, arrive at once or never.
 * A reclaim is executed at any later time or never, and is sent again to each successor. A copy of an acquisition, a reclaim or a
 * release may arrive at any later time, also at a successor. A copy of an extension is left out, because it can only keep a key from
 * expiring. So is a copy of an acquisition whose lock has been taken away, because that copy is a new grant and no reclaim.
 *
 * A lease is exempt if it was released by force, or if its holder had not reached the new master by the end of a pause.
 *
 * Claims:
 *   - no lock is granted during a pause;
 *   - no lock is granted for which a valid lease leaves no room, unless that lease is exempt;
 *   - no holder of a valid lease is told of a loss, not even by its release, unless that lease is exempt;
 *   - a reclaim displaces no later holder that the present master has granted or taken back;
 *   - a reclaim fails if the master's data has seen a later holder or a release by force, or if the holder knows of its loss;
 *   - a fencing token is larger than that of every earlier writer, and a writer's is larger than all earlier ones.
 *
 * The protocol misses these claims in the following cases, which the model sets aside. Each option brings its case back.
 *   GAP_NO_COUNTER        A reader has reclaimed on a master without a counter, so a later holder cannot displace anybody there.
 *   GAP_OLD_COUNTER       A reader has reclaimed on a master with an old counter, so an exempt earlier writer displaces that reader.
 *   GAP_PASSED_ON         The release of one reader has passed the lock on to a writer, which another reader cannot displace.
 *   GAP_SECOND_SUCCESSOR  A second successor has a higher count than a holder has learned since the first takeover.
 *
 * Options: LEASES, TAKEOVERS, RESENDS and FORCES limit the size. With READERS, each lease is a writer or a reader. With PERMITS, each
 * lease is a permit of a semaphore of that size. Each of the others breaks one rule.
 */
#ifndef LEASES
#define LEASES 2
#endif
#ifndef TAKEOVERS
#define TAKEOVERS 1
#endif
#ifndef RESENDS
#define RESENDS 0
#endif
#ifndef FORCES
#define FORCES 0
#endif
#ifdef PERMITS
#define ROOM PERMITS
#else
#define ROOM LEASES
#endif

/* The states of a lease. */
#define WAITS 0
#define GRANTED 1  /* The grant is on its way. */
#define HOLDS 2
#define EXPIRED 3  /* Its holder has yet to release it. Only with IGNORE_EXPIRY. */
#define RELEASED 4 /* The release was denied, and a reclaim decides what the holder is told. */
#define ENDED 5

/* The life of the key of a writer, or of a member of the readers. */
#define NONE 0
#define BRIEF 1    /* It may expire at any moment. */
#define LASTING 2  /* It lasts as long as the lease is valid. */

typedef Data {
  byte keys[LEASES];
  byte counter;
  byte queuedFrom;     /* the earliest lease that may be in the wait queue, which nobody joins during a pause */
  byte lost            /* for the claims: the leases, as bits, whose loss this data has seen */
}

typedef Lease {
  byte state;
  bool isShared;
  byte lastCount;
  bool hasIdentified;         /* its locker has identified the present master */
  bool isDue;          /* its locker has met a successor since the grant or the last reclaim */
  bool isRevoked;
  bool isReclaiming;
  bool hasAcquireCopy; /* a copy of its acquisition names the present master */
  byte reclaimCopy;    /* the count in a copy of its reclaim that names the present master */
  /* For the claims: */
  bool isAway;         /* it has not finished a request to the present master */
  bool isExempt;
  bool isOvertaken     /* it has expired, and another lease has taken its place */
}

Data data, snapshot;
Lease leases[LEASES];
byte first;            /* the first in the wait queue, within one script */
byte waiter;           /* the lease that is granted next */
bool isPaused;
byte clockFloor, highest = 1;
byte lastFence, lastWriterFence;
byte takeovers = TAKEOVERS, resends = RESENDS, forces = FORCES;
/* Spin does not restore these when it tries another choice, so each is used within one `d_step`. */
hidden byte i, writers, readers, relying, life, isDone;

#define IS_VALID(lease) (leases[lease].state == GRANTED || leases[lease].state == HOLDS)
#define IS_LIVE(lease) (leases[lease].state != WAITS && leases[lease].state != ENDED)
#define HAS_LOST(lease) (data.lost & (1 << lease))
#define BOTH_SHARE(one, other) (leases[one].isShared && leases[other].isShared)

inline choose(flag) {
  if
  :: flag = false
  :: flag = true
  fi
}

/* The scripts. Those that can be denied leave their reply in `isDone`. */

inline countKeys() {
  writers = 0;
  readers = 0;
  for (i : 0 .. LEASES - 1) {
    writers = writers + (data.keys[i] != NONE && !leases[i].isShared);
    readers = readers + (data.keys[i] != NONE && leases[i].isShared)
  }
}

inline nextFence() {
#ifndef NO_CLOCK
  data.counter = (data.counter < clockFloor -> clockFloor : data.counter);
#endif
  data.counter++;
  highest = (highest < data.counter -> data.counter : highest)
}

/* acquire-queued.lua and acquire-shared.lua. A reader that joins others counts on only if the clock has passed the counter. */
inline acquire(lease, hasClockStepped) {
  countKeys();
  isDone = data.keys[lease] != NONE || (writers == 0 && readers < (leases[lease].isShared -> ROOM : 1));
  if
  :: isDone && (readers == 0 || hasClockStepped || data.counter <= clockFloor) -> nextFence()
  :: else
  fi;
  data.keys[lease] = (isDone && data.keys[lease] == NONE -> BRIEF : data.keys[lease])
}

#if defined(ANY_FREE_LOCK)
#define MAY_TAKE_FREE(count) true
#elif defined(ONLY_LOWER_COUNTER)
#define MAY_TAKE_FREE(count) (data.counter < count)
#else
#define MAY_TAKE_FREE(count) (data.counter <= count)
#endif

#if defined(DISPLACE_ANYBODY)
#define MAY_DISPLACE(count) true
#elif defined(DISPLACE_NOBODY)
#define MAY_DISPLACE(count) false
#elif defined(DISPLACE_WITHOUT_COUNTER)
#define MAY_DISPLACE(count) (data.counter < count)
#else
#define MAY_DISPLACE(count) (data.counter > 0 && data.counter < count)
#endif

#if defined(NO_RAISE)
#define RAISES(lease) false
#elif defined(READER_RAISES)
#define RAISES(lease) true
#else
#define RAISES(lease) (!leases[lease].isShared)
#endif

/* A later holder that has yet to reclaim wins its lock back, and one that was released by force has no right to it. */
#define HAS_ARRIVED(lease) (data.keys[lease] == LASTING && leases[lease].hasIdentified && !leases[lease].isDue && !leases[lease].isRevoked)

inline displaceFor(lease) {
  for (i : 0 .. LEASES - 1) {
    if
    :: data.keys[i] != NONE && !BOTH_SHARE(lease, i) ->
      printf("lease %d displaces lease %d\n", lease, i);
#ifndef GAP_OLD_COUNTER
      if
      :: i > lease && leases[i].isShared && data.counter > 0 && data.counter < leases[i].lastCount ->
        leases[i].isExempt = true;
        data.keys[i] = BRIEF
      :: else
      fi;
#endif
      assert(i < lease || !HAS_ARRIVED(i));
      data.keys[i] = NONE
    :: else
    fi
  }
}

/* reclaim.lua, reclaim-shared.lua and may-reclaim.lua */
inline putBack(lease, count, keyLife) {
  countKeys();
  printf("lease %d reclaims with the count %d, and the counter is %d\n", lease, count, data.counter);
  if
  :: data.keys[lease] != NONE -> isDone = true
  :: else ->
    isDone = (writers == 0 && (readers == 0 || leases[lease].isShared) -> MAY_TAKE_FREE(count) : MAY_DISPLACE(count));
    if
    :: isDone ->
      assert(!HAS_LOST(lease));
      snapshot.lost = snapshot.lost & ~(1 << lease); /* If only the snapshot has seen a loss, it is too late to tell now. */
      displaceFor(lease)
#ifndef GAP_NO_COUNTER
    :: !isDone && data.counter == 0 -> leases[lease].isExempt = IS_LIVE(lease)
#endif
#ifndef GAP_PASSED_ON
    :: !isDone && writers > 0 && leases[lease].isShared && data.counter == count -> leases[lease].isExempt = IS_LIVE(lease)
#endif
    :: else
    fi
  fi;
  data.keys[lease] = (isDone && data.keys[lease] < keyLife -> keyLife : data.keys[lease]);
  data.counter = (isDone && RAISES(lease) && data.counter < count -> count : data.counter)
}

/* Checks the claims for a grant that the waiter will rely on. */
inline grant() {
  printf("lease %d is granted the lock with the fencing token %d\n", waiter, data.counter);
  assert(!isPaused);
  assert(data.counter > (leases[waiter].isShared -> lastWriterFence : lastFence));
  lastFence = data.counter;
  lastWriterFence = (leases[waiter].isShared -> lastWriterFence : data.counter);

  relying = 1;
  for (i : 0 .. LEASES - 1) { relying = relying + (IS_VALID(i) && !leases[i].isExempt) }
  assert(relying <= ROOM);
  relying = 1;
  for (i : 0 .. LEASES - 1) { relying = relying + IS_VALID(i) }
  for (i : 0 .. LEASES - 1) {
    if
    :: IS_VALID(i) && data.keys[i] == NONE && (!BOTH_SHARE(waiter, i) || relying > ROOM) ->
      assert(leases[i].isExempt);
      data.lost = data.lost | (1 << i)
    :: leases[i].state == EXPIRED && !BOTH_SHARE(waiter, i) -> leases[i].isOvertaken = true
    :: else
    fi
  }

  data.keys[waiter] = LASTING;
  leases[waiter].state = GRANTED;
  leases[waiter].lastCount = data.counter;
  waiter++;
  data.queuedFrom = waiter
}

#define MAY_BE_FIRST(lease) (data.queuedFrom <= lease && lease <= waiter && data.keys[lease] == NONE && !HAS_LOST(lease))

/* pass-on.lua and pass-permits.lua, for a waiter that has to confirm the lock. Only a reader that leaves passes on to a reader. */
inline passOn(byReader) {
  select (first : 0 .. LEASES);
  skip; /* The loop that `select` stands for must not end in a `d_step`. */
  d_step {
    countKeys();
    if
    :: first < LEASES && MAY_BE_FIRST(first) && writers == 0 && (leases[first].isShared -> byReader && readers < ROOM : readers == 0) ->
      data.keys[first] = BRIEF;
      printf("the lock is passed on to lease %d, which has to confirm it\n", first)
    :: else
    fi;
    first = 0
  }
}

/* release.lua and release-shared.lua, for a lease that has its key. */
inline release(lease, isExpected) {
  data.keys[lease] = NONE;
  if
  :: d_step { isExpected && waiter < LEASES && !leases[lease].isShared && !leases[waiter].isShared -> nextFence(); grant() }
  :: passOn(leases[lease].isShared)
  fi
}

/* The lockers. */

#ifdef NO_PAUSE
#define EXPECTS_GRANTS(lease) leases[lease].hasIdentified
#else
#define EXPECTS_GRANTS(lease) (leases[lease].hasIdentified && !isPaused)
#endif

#ifdef PASS_ON_OUTRIGHT
#define MAY_PASS_ON(lease) true
#else
#define MAY_PASS_ON(lease) EXPECTS_GRANTS(lease)
#endif

#ifdef UNCHECKED_EXTENSION
#define MAY_EXTEND(lease) true
#else
#define MAY_EXTEND(lease) leases[lease].hasIdentified
#endif

#ifdef IGNORE_REVOCATION
#define IS_STILL_OURS(lease) true
#else
#define IS_STILL_OURS(lease) (!leases[lease].isRevoked)
#endif

inline shorten(copy, lease) {
  copy.keys[lease] = (copy.keys[lease] == NONE -> NONE : BRIEF)
}

/* The holder no longer relies on its keys. */
inline stopAs(lease, newState) {
  leases[lease].state = newState;
  leases[lease].isReclaiming = false;
  shorten(data, lease);
  shorten(snapshot, lease)
}

/* Whatever no step reads any more is reset, which saves states. */
inline finish(lease) {
  stopAs(lease, ENDED);
  leases[lease].lastCount = 0;
  leases[lease].hasIdentified = true;
  leases[lease].isDue = false;
  leases[lease].isRevoked = false;
  leases[lease].isAway = false;
  leases[lease].isExempt = false;
  leases[lease].isOvertaken = false;
  data.lost = data.lost & ~(1 << lease);
  snapshot.lost = snapshot.lost & ~(1 << lease)
}

inline tellOfLoss(lease) {
  printf("the holder of lease %d is told of a loss\n", lease);
  assert(leases[lease].isExempt);
  finish(lease)
}

/* The lease is valid for longer than any earlier copy of its key lives. */
inline renewed(lease) {
  data.keys[lease] = LASTING;
  shorten(snapshot, lease)
}

inline sendReclaim(lease) {
  leases[lease].isReclaiming = true;
  leases[lease].reclaimCopy = (resends > 0 -> leases[lease].lastCount : 0)
}

#if defined(NO_COUNT_IN_REPLY)
#define LEARNS_COUNT(lease) false
#elif defined(COUNT_BEFORE_RECLAIM)
#define LEARNS_COUNT(lease) true
#else
#define LEARNS_COUNT(lease) (!leases[lease].isDue)
#endif

/* extend.lua, extend-shared.lua and `afterExtension`. An extension that is no renewal only checks who has the lock. */
inline extend(lease, isRenewal) {
  isDone = (data.keys[lease] != NONE);
  printf("lease %d extends (renewal: %d), and the reply is %d\n", lease, isRenewal, isDone);
  leases[lease].isReclaiming = false;
  leases[lease].lastCount = (isDone && LEARNS_COUNT(lease) && leases[lease].lastCount < data.counter -> data.counter : leases[lease].lastCount);
  if
  :: isDone && isRenewal -> renewed(lease)
  :: else
  fi;
  if
  :: !isDone && leases[lease].isDue && IS_STILL_OURS(lease) -> sendReclaim(lease)
#ifndef TRUST_OLD_KEY
  :: isDone && leases[lease].isDue && IS_STILL_OURS(lease) -> sendReclaim(lease)
#endif
  :: else ->
    if
    :: isDone -> leases[lease].isAway = false
    :: else -> tellOfLoss(lease)
    fi
  fi
}

/* The reply to a reclaim is yes. */
inline reclaimed(lease) {
  assert(!leases[lease].isRevoked && !leases[lease].isOvertaken);
  leases[lease].isDue = false;
  leases[lease].isAway = false;
  if
  :: leases[lease].state == RELEASED -> finish(lease)
  :: leases[lease].state == HOLDS -> renewed(lease)
  :: else
  fi
}

proctype Holder(byte me) {
  bool choice;
end:
  do
  :: d_step { !leases[me].hasIdentified ->
      leases[me].hasIdentified = true;
      leases[me].isDue = true;
      printf("the locker of lease %d identifies the new master\n", me)
    }
  :: atomic { me == waiter && EXPECTS_GRANTS(me) ->
      if
      :: choice = true
      :: leases[me].isShared
      fi;
      d_step {
        leases[me].hasAcquireCopy = (resends > 0);
        acquire(me, choice);
        choice = false;
        if
        :: isDone -> grant()
        :: else
        fi
      }
    }
  :: d_step { leases[me].state == GRANTED ->
      printf("lease %d receives its grant\n", me);
#ifdef DUE_FROM_GRANT
      leases[me].isDue = false;
#endif
      leases[me].state = HOLDS
    }
  :: atomic { leases[me].state == HOLDS && MAY_EXTEND(me) ->
      choose(choice);
      d_step { extend(me, choice); choice = false }
    }
  :: d_step { leases[me].isReclaiming && leases[me].hasIdentified ->
      leases[me].reclaimCopy = (resends > 0 -> leases[me].lastCount : 0);
      life = (leases[me].state == HOLDS -> LASTING : BRIEF);
      putBack(me, leases[me].lastCount, life);
      if
      :: isDone -> reclaimed(me)
      :: else -> tellOfLoss(me)
      fi;
      leases[me].isReclaiming = false
    }
  :: d_step { leases[me].state == HOLDS ->
      printf("lease %d expires\n", me);
#ifdef IGNORE_EXPIRY
      stopAs(me, EXPIRED);
      leases[me].isExempt = true
#else
      finish(me)
#endif
    }
  :: atomic { (leases[me].state == HOLDS || leases[me].state == EXPIRED) && data.keys[me] != NONE ->
      printf("lease %d is released\n", me);
      choice = MAY_PASS_ON(me);
      d_step { finish(me) }
      release(me, choice);
      choice = false
    }
  /* `afterRelease` */
  :: d_step { (leases[me].state == HOLDS || leases[me].state == EXPIRED) && data.keys[me] == NONE ->
      printf("the release of lease %d is denied\n", me);
      if
      :: IS_STILL_OURS(me) -> stopAs(me, RELEASED)
      :: else -> tellOfLoss(me)
      fi
    }
#ifdef NO_IDENTIFICATION_AFTER_RELEASE
  :: d_step { leases[me].state == RELEASED && !leases[me].isReclaiming ->
#else
  :: d_step { leases[me].state == RELEASED && !leases[me].isReclaiming && MAY_EXTEND(me) ->
#endif
      if
      :: leases[me].isDue -> sendReclaim(me)
      :: else -> tellOfLoss(me)
      fi
    }
  :: d_step { data.keys[me] == BRIEF -> data.keys[me] = NONE; printf("the key of lease %d expires\n", me) }

  /* Copies, whose replies nobody reads. */
  :: d_step { resends > 0 && leases[me].hasAcquireCopy && !HAS_LOST(me) ->
      resends--;
      printf("a copy of the acquisition of lease %d is executed\n", me);
      acquire(me, true)
    }
  :: d_step { resends > 0 && leases[me].reclaimCopy > 0 ->
      resends--;
      printf("a copy of a reclaim is executed: ");
      putBack(me, leases[me].reclaimCopy, BRIEF)
    }
  :: atomic { resends > 0 && leases[me].state == ENDED && data.keys[me] != NONE ->
      resends--;
      printf("a copy of the release of lease %d is executed\n", me);
      release(me, MAY_PASS_ON(me))
    }
  od
}

inline copyData(from, to) {
  for (i : 0 .. LEASES - 1) { to.keys[i] = from.keys[i] }
  to.counter = from.counter;
  to.queuedFrom = from.queuedFrom;
  to.lost = from.lost
}

inline clearData(copy) {
  for (i : 0 .. LEASES - 1) { copy.keys[i] = NONE }
  copy.counter = 0;
  copy.queuedFrom = LEASES;
  copy.lost = 0
}

inline takeOver() {
  takeovers--;
  isPaused = true;
  clockFloor = highest;
  for (i : 0 .. LEASES - 1) {
    leases[i].hasIdentified = !IS_LIVE(i);
    leases[i].isAway = IS_LIVE(i);
#ifndef UNCHECKED_COPY
    leases[i].hasAcquireCopy = false;
#endif
    leases[i].reclaimCopy = 0
  }
  if
  :: takeovers == 0 -> clearData(snapshot)
  :: else
  fi
}

/* What happens to the node itself. */
proctype Node() {
end:
  do
  :: d_step { takeovers > 0 -> copyData(data, snapshot); printf("a snapshot is taken\n") }
  :: d_step { takeovers > 0 ->
      copyData(snapshot, data);
#ifndef GAP_SECOND_SUCCESSOR
      for (i : 0 .. LEASES - 1) {
        leases[i].isExempt = leases[i].isExempt || (takeovers < TAKEOVERS && IS_LIVE(i) && leases[i].lastCount < data.counter)
      }
#endif
      takeOver();
      printf("a master takes over with the snapshot\n")
    }
  :: d_step { takeovers > 0 -> clearData(data); takeOver(); printf("a master takes over without data\n") }
  :: d_step { isPaused ->
      isPaused = false;
      data.queuedFrom = waiter;
      for (i : 0 .. LEASES - 1) {
        leases[i].isExempt = leases[i].isExempt || leases[i].isAway;
        leases[i].isAway = false
      }
      printf("the pause ends\n")
    }
  od
}

/* force-release.lua */
inline forceRelease() {
  for (i : 0 .. LEASES - 1) {
    if
    :: data.keys[i] != NONE && (isForAll || i == holder) ->
      printf("lease %d is released by force (notified: %d)\n", i, isNotified);
      data.keys[i] = NONE;
      data.lost = data.lost | (IS_VALID(i) << i);
      /* A reclaim that is on its way counts as executed before the notification arrives. */
      leases[i].isRevoked = leases[i].isRevoked || (isNotified && IS_VALID(i) && !leases[i].isReclaiming)
    :: else
    fi;
    leases[i].isExempt = leases[i].isExempt || (IS_LIVE(i) && data.keys[i] != LASTING)
  }
#ifndef FORCE_KEEPS_COUNTER
  nextFence();
#endif
  forces--
}

/* Releases the lock by force, for this holder or for all. */
proctype Operator(byte holder) {
  bool isForAll, isNotified;
end:
  do
  :: atomic { forces > 0 && data.keys[holder] != NONE ->
      choose(isForAll);
      choose(isNotified);
      d_step { forceRelease(); isForAll = false; isNotified = false }
      passOn(leases[holder].isShared)
    }
  od
}

init {
  byte number;
  atomic {
    /* The lock has been used before. */
    data.counter = 1;
    snapshot.counter = 1;
    for (number : 0 .. LEASES - 1) {
      leases[number].hasIdentified = true;
#if defined(PERMITS)
      leases[number].isShared = true;
#elif defined(READERS)
      if
      :: leases[number].isShared = true; printf("lease %d is a reader\n", number)
      :: skip
      fi;
#endif
      run Holder(number);
      run Operator(number)
    }
    run Node()
  }
}

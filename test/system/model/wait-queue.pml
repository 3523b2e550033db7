/*
 * The wait queue of one node: acquire-queued.lua, pass-on.lua, extend.lua and release.lua.
 *
 * Time is discrete. A request is executed at any later time, perhaps more than once, or never; its reply arrives at any later
 * time or never. So do releases. Waiters may disappear from the queue at any time, and any of them may be the first.
 * So the claims hold however a script finds the first waiter, even if the index of a long queue (first-waiters.lua) were wrong.
 *
 * A lock that is free is granted to a waiter. If the node has just executed a request of that waiter, the grant is for the full
 * TTL, and the notification makes the waiter a holder. Otherwise the grant is short, and the waiter must confirm it by a request,
 * which it may send at any time.
 *
 * A notification arrives at any later time, more than once, or never. The count of PUBLISH has nothing to do with that: the node
 * may count a subscriber that receives nothing, and may count none although the message arrives. A waiter for which the node
 * has counted none is passed over.
 *
 * With THIEF, the first client also runs ask-to-stop.lua. That request too is executed at any later time, more than once, or never.
 *
 * Claims:
 *   - at most one client relies on having the lock, where a client that is forced out no longer counts;
 *   - with THIEF: a client is forced out only GRACE ticks after it was first asked, and not after the thief has left the queue;
 *   - with CRASH: when all clients but one crash, and all notifications are lost, that one acquires the lock within LIMIT ticks.
 *
 * Each of the other options breaks one rule.
 */
#define CLIENTS 3
#ifndef TTL
#define TTL 3
#endif
#ifndef GRANT_TTL
#define GRANT_TTL 2 /* of a short grant; 250 ms in the library */
#endif
#define REFRESH 2   /* how often a waiter sends its request; 300 ms in the library */
#ifndef LIMIT
#define LIMIT 6
#endif

#define GRACE 1

#ifdef DRIFT
#define MARGIN 1    /* The clock of the node may be ahead by one tick at the end of a lease. */
#else
#define MARGIN 0
#endif
#ifdef NO_MARGIN
#define VALIDITY TTL
#else
#define VALIDITY (TTL - MARGIN)
#endif

/* The states of a client, which has the same token in all of them. */
#define IDLE 0
#define WAITS 1
#define HOLDS 2
#define LEFT 3

byte owner;             /* client + 1, or 0 */
byte expiry;            /* when the lock expires, in ticks from now */
bool queued[CLIENTS];
byte state[CLIENTS];
byte valid[CLIENTS];    /* how long a client relies on having the lock */
byte sent[CLIENTS];     /* how long it could do so if its last request is granted */
bool granted[CLIENTS];  /* a reply that says so is on its way */
byte queuedFor[CLIENTS]; /* how long it could do so if the request that has queued it is granted */
byte notified[CLIENTS]; /* the same, when a notification of the grant is on its way */
bool isFresh[CLIENTS];  /* the node has executed a request of it in this tick */
bool isCrashed;         /* all clients but the first */
byte waited, due;       /* how long the first client has waited since then, and when it sends its next request */
byte asked;             /* the owner that the node remembers as asked */
byte askedFor;          /* for how long */
bool hasWithdrawn;      /* the last thing that the node has heard of the thief is its release */
hidden byte i, holders;

/* prolong.lua */
inline prolong(ttl) {
  if
  :: expiry < ttl -> expiry = ttl
#if defined(DRIFT) || defined(NO_MARGIN)
  :: expiry < ttl - 1 -> expiry = ttl - 1
#endif
#ifdef SHORTEN
  :: expiry > GRANT_TTL -> expiry = GRANT_TTL /* an extension by a shorter TTL comes late */
#endif
  :: else
  fi
}

inline enqueue(client) {
  queued[client] = true;
  queuedFor[client] = (state[client] == WAITS -> sent[client] : 0);
  isFresh[client] = true
}

#ifdef GRANT_TO_SILENT
#define MAY_HOLD(client) true
#else
#define MAY_HOLD(client) isFresh[client]
#endif

inline grant(client) {
  queued[client] = false;
  owner = client + 1;
  expiry = 0;
  if
  :: MAY_HOLD(client) -> prolong(TTL); notified[client] = queuedFor[client]
  :: !isFresh[client] -> prolong(GRANT_TTL)
#ifdef HOLD_UNCONFIRMED
    ; notified[client] = queuedFor[client]
#endif
  fi;
  queuedFor[client] = 0;
  printf("the node grants the lock to client %d for %d ticks\n", client, expiry)
}

/* PUBLISH has counted no subscriber. */
inline passOver(client) {
  queued[client] = false;
#ifdef GRANTED_BEFORE_COUNT
  if
  :: isFresh[client] -> notified[client] = queuedFor[client] /* The message that was counted is `granted` itself. */
  :: else
  fi;
#endif
  queuedFor[client] = 0;
  printf("the node counts no subscriber for client %d, and passes it over\n", client)
}

inline passOn() {
  do
  :: if
    :: queued[0] -> i = 0
    :: queued[1] -> i = 1
    :: queued[2] -> i = 2
    :: else -> break
    fi;
    if
    :: grant(i); break
    :: passOver(i)
    fi
  od
}

#ifdef GRANT_WHILE_HELD
#define IS_FREE true
#else
#define IS_FREE (owner == 0)
#endif

inline acquireQueued(client) {
  if
  :: IS_FREE && owner != client + 1 && (queued[0] || queued[1] || queued[2]) ->
    enqueue(client);
#ifndef KEEP_FREE
    passOn()
#endif
  :: else
  fi;
  if
  :: owner == 0 && !queued[client] -> owner = client + 1; expiry = 0; prolong(TTL)
  :: owner == client + 1 -> prolong(TTL)
  :: else -> enqueue(client)
  fi;
  printf("the request of client %d is executed: client %d has the lock\n", client, owner - 1)
}

inline hold(client, validity) {
  state[client] = HOLDS;
  if
  :: valid[client] < validity -> valid[client] = validity
  :: else
  fi;
  printf("client %d relies on the lock for %d ticks\n", client, valid[client]);
  holders = 0;
  for (i : 0 .. CLIENTS - 1) { holders = holders + (valid[i] > 0) }
  assert(holders <= 1)
}

inline leave(client) {
  state[client] = LEFT;
  valid[client] = 0;
  sent[client] = 0;
  granted[client] = false;
  queuedFor[client] = 0
#ifndef ACCEPT_OTHER_TOKEN
  ; notified[client] = 0
#endif
}

#ifdef REUSE_TOKEN
#define IS_RELEASED (state[me] != IDLE) /* The token was released before, and that release comes late. */
#else
#define IS_RELEASED (state[me] == LEFT)
#endif

#ifdef ACCEPT_OTHER_TOKEN
#define GRANTED ((me + 1) % CLIENTS) /* The process has given that token up, and waits with a new one. */
#define IS_NOTIFIED (notified[GRANTED] > 0 && state[GRANTED] == LEFT)
#else
#define GRANTED me
#define IS_NOTIFIED (notified[me] > 0)
#endif

proctype Client(byte me) provided (!isCrashed) {
  bool isOwner;
end:
  do
  :: atomic { state[me] != LEFT && sent[me] < VALIDITY ->
      if
      :: state[me] == IDLE -> state[me] = WAITS
      :: else
      fi;
      sent[me] = VALIDITY;
      granted[me] = false;
      printf("client %d sends a request\n", me)
    }
  :: atomic { state[me] != IDLE ->
      isOwner = (owner == me + 1);
      acquireQueued(me);
      hasWithdrawn = hasWithdrawn && me != 0;
      if
      :: owner == me + 1 && sent[me] > 0 && (state[me] == WAITS || isOwner) -> granted[me] = true
      :: skip
      fi;
      isOwner = false
    }
  :: atomic { granted[me] ->
      granted[me] = false;
#ifdef COUNT_FROM_REPLY
      hold(me, VALIDITY)
#else
      hold(me, sent[me])
#endif
    }
  :: atomic { IS_NOTIFIED && state[me] == WAITS ->
#if defined(COUNT_FROM_NOTIFICATION)
      hold(me, VALIDITY);
#elif defined(COUNT_FROM_LAST_REQUEST)
      hold(me, sent[me]);
#else
      hold(me, notified[GRANTED]);
#endif
      if
      :: notified[GRANTED] = 0
      :: skip /* Another copy is on its way. */
      fi
    }
  :: atomic { state[me] == WAITS || state[me] == HOLDS -> leave(me); printf("client %d leaves\n", me) }
  :: atomic { IS_RELEASED && (owner == me + 1 || queued[me]) ->
      if
      :: owner == me + 1 -> owner = 0; expiry = 0; printf("client %d releases the lock\n", me); passOn()
      :: else -> queued[me] = false
      fi;
#ifdef THIEF
      hasWithdrawn = hasWithdrawn || (me == 0 && !queued[0])
#endif
    }
  :: atomic { queued[me] -> queued[me] = false }
  od
}

#ifdef ONE_GRACE_FOR_ALL
#define IS_NEW (asked == 0)
#else
#define IS_NEW (asked != owner)
#endif

#ifdef FORCE_WITHOUT_PLACE
#define HAS_PLACE true
#else
#define HAS_PLACE queued[0]
#endif

proctype Thief() {
end:
  do
  :: atomic { owner > 1 && HAS_PLACE && IS_NEW ->
      asked = owner;
      askedFor = 0;
      printf("the thief asks client %d to stop\n", owner - 1)
    }
  :: atomic { owner > 1 && HAS_PLACE && !IS_NEW && askedFor >= GRACE ->
      printf("client %d is forced out\n", owner - 1);
      assert(asked == owner && !hasWithdrawn);
      leave(owner - 1);
      owner = 0;
      expiry = 0;
      passOn()
    }
  od
}

proctype Time() {
end:
  do
  :: atomic { !isCrashed || due > 0 ->
      printf("a tick passes\n");
      expiry = (expiry > 0 -> expiry - 1 : 0);
      owner = (expiry > 0 -> owner : 0);
      askedFor = (asked > 0 && askedFor < GRACE -> askedFor + 1 : askedFor);
      for (i : 0 .. CLIENTS - 1) {
        sent[i] = (sent[i] > 0 -> sent[i] - 1 : 0);
        granted[i] = granted[i] && sent[i] > 0;
        valid[i] = (valid[i] > 0 -> valid[i] - 1 : 0);
        queuedFor[i] = (queuedFor[i] > 0 -> queuedFor[i] - 1 : 0);
        notified[i] = (notified[i] > 0 -> notified[i] - 1 : 0);
        isFresh[i] = false;
        if
        :: state[i] == HOLDS && valid[i] == 0 -> leave(i)
        :: else
        fi
      }
      if
      :: isCrashed -> due--; waited++; assert(waited <= LIMIT)
      :: else
      fi
    }
  od
}

/* The first client goes on alone, and receives all replies. */
proctype Crash() {
  atomic { state[0] == WAITS ->
    isCrashed = true;
    due = REFRESH;
    for (i : 0 .. CLIENTS - 1) { leave(i) }
    printf("all clients but client 0 crash\n")
  }
  do
  :: atomic { due == 0 ->
      acquireQueued(0);
      if
      :: owner == 1 -> break
      :: else -> due = REFRESH
      fi
    }
  od
}

init {
  atomic {
    for (i : 0 .. CLIENTS - 1) { run Client(i) }
    run Time();
#ifdef THIEF
    run Thief();
#endif
#ifdef CRASH
    run Crash()
#endif
  }
}

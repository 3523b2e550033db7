/*
 * How the lockers of a Cluster learn of a takeover while hash slots move: identify-masters.ts, known-masters.ts and identify-master.lua.
 * recovery.pml begins where this model ends, at a locker that has recognised a successor.
 *
 * There are two shards, and the lock lies on the first. Each marker has a slot of its own, which moves at any moment, together with
 * the marker. A successor was promoted or has restarted, and has the markers of its shard or none. An identification is one step. There is no
 * clock: the pause of a successor lasts until the next takeover.
 *
 * Claims:
 *   - a locker that has identified any master before a takeover is granted no lock by the successor;
 *   - nor is any other locker, if such a locker has identified the successor since the last move of a slot.
 *
 * Options: TAKEOVERS and MOVES limit the size. Each of the others breaks one rule.
 */
#ifndef TAKEOVERS
#define TAKEOVERS 2
#endif
#ifndef MOVES
#define MOVES 2
#endif
#define LOCKERS 2
#define MARKERS 3
#define NOBODY 0
/* Master 1 has the second shard. The first shard has master 2, and then its successors. */
#define IDS (TAKEOVERS + 3)

typedef Marker {
  bool hasMoved;        /* it lies on the other shard than at first */
  byte id;
  bool hasSince
}

typedef Locker {
  byte identifiedAt[MARKERS];  /* the master that it has last identified at each marker */
  bool hasCopy[IDS];    /* it has identified that master */
  bool hasSince[IDS];   /* its copy says that the master has taken over */
  bool hasMetAny;
  bool isOlder          /* its first identification was before the latest takeover */
}

Marker markers[MARKERS];
Locker lockers[LOCKERS];
byte masters[2] = {2, 1};
bool wasPromoted;       /* of the master of the first shard */
bool isShared;          /* for the claims: an older locker has identified the successor since the last move */
byte takeovers = TAKEOVERS, moves = MOVES;
hidden byte i, route, id, since;

#define SHARD_OF(marker) ((marker + markers[marker].hasMoved) % 2)
#define IS_SUCCESSOR(id) (id > 2)
#define IS_OTHER(other) (other != NOBODY && other != id)

#if defined(ONLY_BY_ROUTE)
#define IS_NEW_TO_CLUSTER(me) false
#elif defined(ONLY_PROMOTED)
#define IS_NEW_TO_CLUSTER(me) (lockers[me].hasMetAny && !lockers[me].hasCopy[id] && wasPromoted)
#elif defined(ONLY_RESTARTED)
#define IS_NEW_TO_CLUSTER(me) (lockers[me].isOlder && !lockers[me].hasCopy[id] && !wasPromoted)
#else
#define IS_NEW_TO_CLUSTER(me) (lockers[me].hasMetAny && !lockers[me].hasCopy[id] && (wasPromoted || lockers[me].isOlder))
#endif

#ifdef COPY_WITHOUT_SINCE
#define COPY_HAS_SINCE(me) false
#else
#define COPY_HAS_SINCE(me) lockers[me].hasSince[id]
#endif

/* A sign of a predecessor causes no pause on a master that has run for long and was not promoted. */
inline identify(me, onShard) {
  route = MARKERS;
  for (i : 0 .. MARKERS - 1) { route = (route == MARKERS && SHARD_OF(i) == onShard -> i : route) }
  id = masters[onShard];
  since = (markers[route].id == id && markers[route].hasSince) || COPY_HAS_SINCE(me) ||
    (IS_SUCCESSOR(id) && (IS_OTHER(lockers[me].identifiedAt[route]) || IS_OTHER(markers[route].id) || IS_NEW_TO_CLUSTER(me)));
  printf("locker %d identifies master %d at marker %d, and finds a takeover: %d\n", me, id, route, since);
  markers[route].id = id;
  markers[route].hasSince = since;
  lockers[me].identifiedAt[route] = id;
  lockers[me].hasCopy[id] = true;
  lockers[me].hasSince[id] = lockers[me].hasSince[id] || since;
  lockers[me].hasMetAny = true;
  isShared = isShared || (onShard == 0 && lockers[me].isOlder)
}

active [LOCKERS] proctype Process() {
end:
  do
  :: d_step {
      identify(_pid, 0);
      assert(lockers[_pid].hasSince[id] || !(lockers[_pid].isOlder || isShared))
    }
  :: d_step { identify(_pid, 1) }
#ifdef GUEST_WITHOUT_MARKER
  /* A key that moves to the first shard leads there too. Without this option, that is an identification like the one above. */
  :: d_step { lockers[_pid].hasCopy[masters[0]] = true }
#endif
  od
}

/* Each shard keeps at least one slot. */
#define MAY_MOVE(marker) (SHARD_OF(0) + SHARD_OF(1) + SHARD_OF(2) != 2 - SHARD_OF(marker))

inline move(marker) {
  printf("marker %d moves to the other shard\n", marker);
  markers[marker].hasMoved = !markers[marker].hasMoved;
  isShared = false;
  moves--
}

inline takeOver(isPromotion, keepsMarkers) {
  masters[0]++;
  printf("master %d takes over (promoted: %d, with the markers: %d)\n", masters[0], isPromotion, keepsMarkers);
  wasPromoted = isPromotion;
  for (i : 0 .. MARKERS - 1) {
    markers[i].id = (SHARD_OF(i) == 0 && !keepsMarkers -> NOBODY : markers[i].id)
  }
  for (i : 0 .. LOCKERS - 1) { lockers[i].isOlder = lockers[i].hasMetAny }
  isShared = false;
  takeovers--
}

active proctype Cluster() {
end:
  do
  :: d_step { moves > 0 && MAY_MOVE(0) -> move(0) }
  :: d_step { moves > 0 && MAY_MOVE(1) -> move(1) }
  :: d_step { moves > 0 && MAY_MOVE(2) -> move(2) }
  :: d_step { takeovers > 0 -> takeOver(true, true) }
  :: d_step { takeovers > 0 -> takeOver(true, false) }
  :: d_step { takeovers > 0 -> takeOver(false, true) }
  :: d_step { takeovers > 0 -> takeOver(false, false) }
  od
}

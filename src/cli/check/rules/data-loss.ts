// The rules about the ways in which a server forgets a held lock, and then grants it again.

import {ok, type ServerRule, type Verdict} from './rule.js';

export const eviction: ServerRule = {
  id: 'eviction',
  judgeServer({evictionPolicy, maxBytes, evictedKeys}) {
    if (evictionPolicy === undefined) {
      return {
        level: 'unknown',
        message: 'Redis does not say whether it deletes held locks when it is full',
        cure: 'Look up the eviction policy, which must be `noeviction`',
      };
    }
    // Some providers have a limit and do not show it, so only a limit of 0 counts as none.
    if (evictionPolicy === 'noeviction' || maxBytes === 0) return ok('Redis evicts no keys');
    const soFar = evictedKeys ? ', and it has evicted keys already' : '';
    return {
      level: 'warning',
      message: `With ${evictionPolicy}, a full Redis deletes held locks${soFar}`,
      cure: 'Set `maxmemory-policy noeviction`, or keep locks on another Redis than your cache',
    };
  },
};

const lossInCrash = (message: string, settings: string): Verdict => ({
  level: 'warning',
  message,
  cure: `Set ${settings}, or keep a crashed Redis down for your longest TTL`,
});

export const persistence: ServerRule = {
  id: 'persistence',
  judgeServer({isAppendOnly, appendfsync, skipsFsyncWhileSaving}) {
    if (isAppendOnly === false) {
      return lossInCrash(
        'Redis forgets its locks in a crash, and grants them again if it is back quickly',
        '`appendonly yes` and `appendfsync always`',
      );
    }
    if (appendfsync !== undefined && appendfsync !== 'always') {
      return lossInCrash(
        `With \`appendfsync ${appendfsync}\`, a crash of the machine can lose the newest locks`,
        '`appendfsync always`',
      );
    }
    if (skipsFsyncWhileSaving === true) {
      return lossInCrash(
        'While Redis saves, a crash of the machine can lose the newest locks',
        '`no-appendfsync-on-rewrite no`',
      );
    }
    if (isAppendOnly && appendfsync === 'always' && skipsFsyncWhileSaving === false) {
      return ok('Locks survive a crash of Redis');
    }
    return {
      level: 'unknown',
      message: 'Redis does not say whether all locks survive a crash',
      cure: 'Look up `appendonly`, `appendfsync` and `no-appendfsync-on-rewrite`, which should be `yes`, `always` and `no`',
    };
  },
};

export const flush: ServerRule = {
  id: 'flush',
  judgeServer({wasFlushed}) {
    if (wasFlushed === undefined) {
      return {
        level: 'unknown',
        message: 'Redis does not say whether somebody flushes it, which deletes held locks',
        cure: 'Make sure that no cache on this Redis is cleared with FLUSHDB or FLUSHALL',
      };
    }
    if (!wasFlushed) return ok('Redis has counted no FLUSHDB and no FLUSHALL');
    return {
      level: 'warning',
      message: 'Somebody has sent FLUSHDB or FLUSHALL, which can delete held locks too',
      cure: 'Clear a cache by its own prefix, or keep locks on another Redis. CONFIG RESETSTAT makes Redis forget the earlier flushes',
    };
  },
};

-- A lock script replies with one integer for each lock. Above 0 means yes. The replies are read in
-- src/protocol/replies.ts.
--
--   script   yes                              no
--   acquire  the last fencing token           minus the milliseconds to wait, from `heldReply`
--   release  NOBODY_WAITS, GRANTED, NOTIFIED  NOT_OWNED, STOLEN
--   others   DONE, WANTED                     NOT_OWNED, STOLEN
--
-- @include protocol/token
local DONE = 1
local NOT_OWNED = 0
local STOLEN = -1

-- A yes that also tells a holder that a thief waits for its lock.
local WANTED = 2

-- What has become of a released lock: nobody waits for it, the next waiter was granted it, or
-- waiters were only notified.
local NOBODY_WAITS = 1
local GRANTED = 2
local NOTIFIED = 3

-- The reply for a lock that another program has set without a TTL.
local HELD_FOR_EVER = -1000000000000000

-- A waiter can be refused while the lock is free or about to expire, because another waiter is
-- first. Without a minimum, the refused waiter would repeat its request without a pause.
local MIN_WAIT_MS = 50

-- Returns the reply to an acquisition of a lock that somebody else holds.
local function heldReply(lock)
  local NO_TTL = -1
  local remainingMs = redis.call('PTTL', lock)
  if remainingMs == NO_TTL then return HELD_FOR_EVER end
  return -math.max(1, remainingMs)
end

-- Returns the reply to a waiter that has to go on waiting.
local function waitReply(lock) return math.min(heldReply(lock), -MIN_WAIT_MS) end

-- Returns the reply to a token that does not own a lock. `owner` is the reply to GET for that lock.
local function notOwnedReply(owner)
  return type(owner) == 'string' and isThief(owner) and STOLEN or NOT_OWNED
end

-- Returns the replies of a script that treats several locks as one.
local function sameReplies(reply, lockCount)
  local replies = {}
  for i = 1, lockCount do replies[i] = reply end
  return replies
end

-- A lock whose wait queue is a foreign key works without a queue. Its waiters repeat their requests
-- as always, but have no order, and are not notified.
--
-- @include foreign-key protocol/entry

-- Each request of a waiter gives the queue this TTL, which is twice ENTRY_TTL_MS.
local QUEUE_TTL_MS = 2000

-- Reading a larger hash at each request of a waiter would hold up the server.
local MAX_EXAMINED_FIELDS = 1000

local function hasEntries(queue)
  if redis.call('HLEN', queue) > MAX_EXAMINED_FIELDS then return false end
  return isEntry(redis.call('HGETALL', queue)[2])
end

-- Whether the hash under the key of a wait queue belongs to an application, or has no TTL.
local function isForeignQueue(queue)
  local NO_TTL = -1
  local ttlMs = redis.call('PTTL', queue)
  if ttlMs <= QUEUE_TTL_MS then return ttlMs == NO_TTL end
  -- A real queue has a longer TTL only after the server's clock was set back, until the next
  -- request of one of its waiters.
  return not hasEntries(queue)
end

-- Whether a new waiter may join the hash under the key of a wait queue. A real queue has no TTL
-- only in a copy of the data, until a waiter joins it. Nobody waits in such a queue, so no other
-- script has to read the hash to tell it from a foreign one.
local function mayJoinQueue(queue)
  return not isForeignQueue(queue) or (livesForEver(queue) and hasEntries(queue))
end

-- A lock whose wait queue is a foreign key works without a queue. Its waiters repeat their requests
-- as always, but have no order, and are not notified.
--
-- @include foreign-key protocol/entry protocol/queue-index

-- Each request of a waiter gives the queue this TTL, which is twice ENTRY_TTL_MS.
local QUEUE_TTL_MS = 2000

-- Reading a larger hash at each request of a waiter would hold up the server.
local MAX_EXAMINED_FIELDS = 1000

-- Whether the hash under the key of a wait queue belongs to an application.
local function isForeignQueue(queue)
  local NO_TTL = -1
  local ttlMs = redis.call('PTTL', queue)
  if ttlMs <= QUEUE_TTL_MS and ttlMs ~= NO_TTL then return false end
  -- A real queue has a longer TTL only after the server's clock was set back, and no TTL only in a
  -- copy of the data. The next request of a waiter gives such a queue its usual TTL.
  if redis.call('HLEN', queue) > MAX_EXAMINED_FIELDS then
    -- A queue of this length has had an index since the first release.
    return not isEntry(redis.call('HGET', queue, EVERYONE) or '')
  end
  return not isEntry(redis.call('HGETALL', queue)[2])
end

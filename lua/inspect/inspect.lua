-- Look at locks and at what is stored beside them. This needs no permission to write, but tidies up
-- the wait queues and their indexes where it may.
--
-- KEYS[1..n]  for each lock: its key, its fencing counter, its wait queue, its announced value and
--             its readers
-- Returns     for each lock: {owner, remainingMs, fence, {waiterCount, waiter...}, value,
--             reader...}. The list ends early after a lock with many waiters or readers
--               owner        the value of the lock as printable text; nil if the lock is free
--               remainingMs  the TTL of the lock; -1 if it has none
--               fence        the counter; nil if there is none
--               waiter...    the first LISTED_WAITERS tokens, in order of arrival. Without a wait
--                            queue, the whole item is nil
--               value        what this owner has announced; nil if it has announced nothing
--               reader...    the members of the set of readers that have not expired
--
-- @include foreign-key server-ms printable protocol/token protocol/announced-value
-- @include queue/first-waiters
local KEYS_PER_LOCK = 5

-- The limit keeps the reply small however many wait.
local LISTED_WAITERS = 10

-- A script blocks the whole server, so it stops after this many waiters and readers.
local MAX_ENTRIES = 500
local entryCount = 0

local function describeQueue(queue)
  if redis.call('EXISTS', queue) == 0 then return false end
  -- @lazy
  local waiters = firstWaiters(queue, EVERYONE, LISTED_WAITERS)
  local description = {waiterCount(queue)}
  for i = 1, math.min(#waiters, LISTED_WAITERS) do description[i + 1] = waiters[i].token end
  entryCount = entryCount + description[1]
  return description
end

-- Unlike GET, MGET does not fail for a foreign key of another type.
local values, replies = redis.call('MGET', unpack(KEYS)), {}
for at = 1, #KEYS, KEYS_PER_LOCK do
  local lock, queue, readers = KEYS[at], KEYS[at + 2], KEYS[at + 4]
  local fence, announcement = values[at + 1], values[at + 3]
  -- But a foreign key in the place of the lock has to fail.
  local owner = values[at] or redis.call('GET', lock)
  -- A missing item has to be false, because nil would end the list.
  local reply = {
    owner and printable(owner),
    redis.call('PTTL', lock),
    fence,
    describeQueue(queue),
    owner and announcement and valueIn(announcement, owner),
  }
  if owner == SHARED then
    -- @lazy
    local members = redis.pcall('ZRANGEBYSCORE', readers, serverMs(), '+inf')
    if members.err and not isWrongType(members) then return members end
    for _, member in ipairs(members) do reply[#reply + 1] = member end
    entryCount = entryCount + #members
  end
  replies[#replies + 1] = reply
  if entryCount >= MAX_ENTRIES then break end
end
return replies

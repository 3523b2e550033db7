-- Look at a lock and at what is stored beside it. This needs no permission to write, but tidies up
-- the wait queue and its index where it may.
--
-- KEYS[1]  the lock
-- KEYS[2]  its fencing counter
-- KEYS[3]  its wait queue
-- KEYS[4]  its announced value
-- KEYS[5]  its readers
-- Returns  {owner, remainingMs, fence, {waiterCount, waiter...}, value, reader...}
--            owner        the value of the lock as printable text; nil if the lock is free
--            remainingMs  the TTL of the lock; -1 if it has none
--            fence        the counter; nil if there is none
--            waiter...    the tokens of the first LISTED_WAITERS waiters, in order of arrival
--            value        what this owner has announced; nil if it has announced nothing
--            reader...    the members of the set of readers that have not expired
--
-- @include foreign-key server-ms printable protocol/token protocol/announced-value
-- @include queue/first-waiters
local lock, counter, queue, valueKey, readers = KEYS[1], KEYS[2], KEYS[3], KEYS[4], KEYS[5]

-- The limit keeps the reply small however many wait.
local LISTED_WAITERS = 10

local function describeQueue()
  local waiters = firstWaiters(queue, EVERYONE, LISTED_WAITERS)
  local description = {waiterCount(queue)}
  for i = 1, math.min(#waiters, LISTED_WAITERS) do description[i + 1] = waiters[i].token end
  return description
end

local owner = redis.call('GET', lock)
-- Unlike GET, MGET does not fail for a foreign key of another type.
local fence, announcement = unpack(redis.call('MGET', counter, valueKey))
-- A missing item has to be false, because nil would end the list.
local reply = {
  owner and printable(owner),
  redis.call('PTTL', lock),
  fence,
  describeQueue(),
  owner and announcement and valueIn(announcement, owner),
}
if owner == SHARED then
  local members = redis.pcall('ZRANGEBYSCORE', readers, serverMs(), '+inf')
  if members.err and not isWrongType(members) then return members end
  for _, member in ipairs(members) do reply[#reply + 1] = member end
end
return reply

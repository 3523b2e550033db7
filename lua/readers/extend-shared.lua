-- Extend locks that are held in shared mode, each only if its token is still among the readers.
-- Never shortens anything.
--
-- KEYS[1..n]  for each lock: its key, its readers and its fencing counter. All counters may be left
--             out, because a Cluster that moves a slot can have a counter on another server.
--             For holders that get no notifications, the wait queue follows each counter
-- ARGV[1]     ttlMs: the minimum TTL from now on
-- ARGV[2]     counterTtlMs: TTL of the counters
-- ARGV[3..n]  for each lock: its token
-- ARGV[n+1]   the expected masters (see src/protocol/recovery.ts)
-- Returns     for each lock: its count, which a reclaim needs, or DONE without a counter; WANTED
--             if a thief is in the wait queue; or NOT_OWNED or STOLEN, with nothing changed
--
-- After a restart or a failover, a master may lack locks, so the locker has to identify it first.
-- @include recovery/return-if-master-is-unexpected

-- @include server-ms prolong protocol/token protocol/replies fence/keep-counter readers/members
-- @include queue/first-thief
local ttlMs, counterTtlMs = ARGV[1], ARGV[2]

local function extendShared(lock, readers, counter, queue, token)
  local owner, members = redis.call('GET', lock), membersOf(token)
  local isReader = expiryOf(readers, members) > serverMs() and owner == SHARED
  if not isReader then return notOwnedReply(owner) end

  prolong(lock, ttlMs)
  prolong(readers, ttlMs)
  prolongMembers(readers, members, ttlMs)
  if not counter then return DONE end
  keepCounter(counter, counterTtlMs)
  if queue then
    -- @lazy
    if firstThief(queue, token) then return WANTED end
  end
  return math.max(DONE, readCounter(counter) or DONE)
end

local lockCount = #ARGV - 3
local keysPerLock = #KEYS / lockCount
local replies = {}
for i = 1, lockCount do
  local at = (i - 1) * keysPerLock + 1
  local lock, readers, counter = KEYS[at], KEYS[at + 1], keysPerLock > 2 and KEYS[at + 2]
  local queue = keysPerLock > 3 and KEYS[at + 3]
  local token = ARGV[i + 2]
  replies[i] = extendShared(lock, readers, counter, queue, token)
end
return replies

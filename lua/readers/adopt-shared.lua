-- Take over permits, each only if its previous token still holds it. The number of permits in use
-- does not change, so no waiter is passed over. The same request again confirms the adoption.
--
-- KEYS[1..n]  for each lock: its key, its fencing counter and its readers
-- ARGV[1]     ttlMs: TTL of the permits
-- ARGV[2]     counterTtlMs: TTL of the counters
-- ARGV[3..n]  for each lock: its token, and the previous token
-- ARGV[n+1]   the expected masters (see src/protocol/recovery.ts)
-- Returns     for each lock: a fencing token; NOT_OWNED, with nothing changed; or an error
--
-- After a restart or a failover, a master may lack locks, so the locker has to identify it first.
-- @include recovery/return-if-master-is-unexpected

-- @include is-error server-ms prolong protocol/token protocol/replies readers/members readers/join
local ttlMs, counterTtlMs = ARGV[1], ARGV[2]

local function adoptShared(lock, counter, readers, token, previousToken)
  local members, previousMembers = membersOf(token), membersOf(previousToken)
  local expiry = math.max(expiryOf(readers, previousMembers), expiryOf(readers, members))
  if expiry <= serverMs() or redis.call('GET', lock) ~= SHARED then return NOT_OWNED end

  -- PEXPIRE comes first, because a server that is out of memory refuses ZADD as the first write.
  prolong(lock, ttlMs)
  local fence = joinReaders(lock, counter, readers, SHARED, members, ttlMs, counterTtlMs)
  if isError(fence) then return fence end
  removeMembers(readers, previousMembers)
  fitToReaders(lock, readers)
  return fence
end

local replies = {}
for i = 1, #KEYS / 3 do
  local lock, counter, readers = KEYS[3 * i - 2], KEYS[3 * i - 1], KEYS[3 * i]
  local token, previousToken = ARGV[2 * i + 1], ARGV[2 * i + 2]
  replies[i] = adoptShared(lock, counter, readers, token, previousToken)
end
return replies

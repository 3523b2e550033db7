-- Put readers or permits back on a master that may have lost them, each for a token whose lease is
-- still valid. The counter stays as it is, because a raised counter would shut out the readers that
-- come back later and have seen a lower count.
--
-- KEYS[1..n]  for each lock: its key, its fencing counter and its readers
-- ARGV[1]     ttlMs: the minimum TTL from now on
-- ARGV[2..n]  for each lock: its token, and the last count that its holder has seen
-- ARGV[n+1]   the expected masters (see src/protocol/recovery.ts)
-- Returns     for each lock: DONE; or NOT_OWNED or STOLEN, with nothing changed
--
-- After a restart or a failover, a master may lack locks, so the locker has to identify it first.
-- @include recovery/return-if-master-is-unexpected

-- @include server-ms prolong protocol/replies readers/members recovery/may-reclaim
local ttlMs = ARGV[1]

local function reclaimShared(lock, counter, readers, token, lastCount)
  local owner, members = redis.pcall('GET', lock), membersOf(token)
  local isShared = owner == SHARED
  local isReader = isShared and expiryOf(readers, members) > serverMs()
  if not isReader and not mayReclaim(not isShared and owner, counter, lastCount) then
    return notOwnedReply(owner)
  end
  if not isShared and clearReaders(readers) then return NOT_OWNED end

  -- PEXPIRE comes first, because a server that is out of memory refuses SET as the first write.
  prolong(lock, ttlMs)
  if not isShared then redis.call('SET', lock, SHARED, 'PX', ttlMs) end
  prolongMembers(readers, members, ttlMs)
  prolong(readers, ttlMs)
  return DONE
end

local replies = {}
for i = 1, #KEYS / 3 do
  local lock, counter, readers = KEYS[3 * i - 2], KEYS[3 * i - 1], KEYS[3 * i]
  local token, lastCount = ARGV[2 * i], ARGV[2 * i + 1]
  replies[i] = reclaimShared(lock, counter, readers, token, lastCount)
end
return replies

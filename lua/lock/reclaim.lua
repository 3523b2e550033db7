-- Put locks back on a master that may have lost them, each for a token whose lease is still valid.
-- Never hides that somebody else has had a lock in between, and never shortens its life.
--
-- KEYS[1..n]  for each lock: its key and its fencing counter
-- ARGV[1]     ttlMs: the minimum TTL from now on
-- ARGV[2]     counterTtlMs: TTL of the counters
-- ARGV[3..n]  for each lock: its token, and the last count that its holder has seen
-- ARGV[n+1]   the expected masters (see src/protocol/recovery.ts)
-- Returns     for each lock: DONE; or NOT_OWNED or STOLEN, with nothing changed
--
-- After a restart or a failover, a master may lack locks, so the locker has to identify it first.
-- @include recovery/return-if-master-is-unexpected

-- @include prolong protocol/replies fence/raise-counter fence/keep-counter recovery/may-reclaim
local ttlMs, counterTtlMs = ARGV[1], ARGV[2]

local function reclaim(lock, counter, token, lastCount)
  local owner = redis.pcall('GET', lock)
  if owner ~= token and not mayReclaim(owner, counter, lastCount) then
    return notOwnedReply(owner)
  end
  -- PEXPIRE comes first, because a server that is out of memory refuses SET as the first write.
  prolong(lock, ttlMs)
  if owner ~= token then redis.call('SET', lock, token, 'PX', ttlMs) end
  raiseCounter(counter, lastCount, counterTtlMs)
  keepCounter(counter, counterTtlMs)
  return DONE
end

local replies = {}
for i = 1, #KEYS / 2 do
  local lock, counter = KEYS[2 * i - 1], KEYS[2 * i]
  local token, lastCount = ARGV[2 * i + 1], ARGV[2 * i + 2]
  replies[i] = reclaim(lock, counter, token, lastCount)
end
return replies

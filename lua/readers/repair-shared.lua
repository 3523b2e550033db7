-- Add readers again on a node that has lost them, each for a token that is still a reader on a
-- quorum of the other nodes. Never replaces a writer.
--
-- KEYS[1..n]  for each lock: its key, its fencing counter and its readers
-- ARGV[1]     ttlMs: TTL of the locks
-- ARGV[2]     counterTtlMs: TTL of the counters
-- ARGV[3..n]  for each lock: its token and its fencing token
-- Returns     for each lock: DONE; or NOT_OWNED, with nothing changed, if a writer holds it here
--
-- @include is-error protocol/token protocol/replies readers/join
local ttlMs, counterTtlMs = ARGV[1], ARGV[2]

local function repairShared(lock, counter, readers, token, fence)
  local owner = redis.call('GET', lock)
  if owner and owner ~= SHARED then return NOT_OWNED end

  local ownFence = joinReaders(lock, counter, readers, owner, membersOf(token), ttlMs, counterTtlMs)
  if not isError(ownFence) and ownFence < tonumber(fence) then
    redis.call('SET', counter, fence, 'PX', counterTtlMs)
  end
  return DONE
end

local replies = {}
for i = 1, #KEYS / 3 do
  local lock, counter, readers = KEYS[3 * i - 2], KEYS[3 * i - 1], KEYS[3 * i]
  local token, fence = ARGV[2 * i + 1], ARGV[2 * i + 2]
  replies[i] = repairShared(lock, counter, readers, token, fence)
end
return replies

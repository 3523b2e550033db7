-- Raise fencing counters to the fencing token on which the nodes have agreed.
--
-- The token must still own the lock, and the counter must still be what this node has replied.
-- Otherwise another holder may have had the lock in between, with a fencing token that the raised
-- one is not known to exceed. test/system/model/fencing.pml shows that both checks are needed.
--
-- KEYS[1..n]  for each lock: its key and its fencing counter
-- ARGV[1]     counterTtlMs: TTL of the counters
-- ARGV[2..n]  for each lock: its token, what this node has replied, and the agreed fencing token
-- Returns     for each lock: DONE; or NOT_OWNED, with nothing changed, if one of the checks fails
--
-- @include protocol/replies
local counterTtlMs = ARGV[1]

local function raise(lock, counter, token, replied, fence)
  if redis.call('GET', lock) ~= token then return NOT_OWNED end
  if tonumber(redis.call('GET', counter) or '') ~= tonumber(replied) then return NOT_OWNED end
  redis.call('SET', counter, fence, 'PX', counterTtlMs)
  return DONE
end

local replies = {}
for i = 1, #KEYS / 2 do
  local lock, counter = KEYS[2 * i - 1], KEYS[2 * i]
  local token, replied, fence = ARGV[3 * i - 1], ARGV[3 * i], ARGV[3 * i + 1]
  replies[i] = raise(lock, counter, token, replied, fence)
end
return replies

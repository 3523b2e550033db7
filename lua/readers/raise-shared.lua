-- Raise fencing counters to the fencing token on which the nodes have agreed for a reader, each
-- only if the reader's token is still among the readers. Unlike raise.lua, this accepts a counter
-- that has changed, because other readers may have raised it.
--
-- KEYS[1..n]  for each lock: its key, its fencing counter and its readers
-- ARGV[1]     counterTtlMs: TTL of the counters
-- ARGV[2..n]  for each lock: its token, what this node has replied (not used), and the agreed
--             fencing token
-- Returns     for each lock: DONE; NOT_OWNED, with nothing changed; or an error
--
-- @include protocol/token protocol/replies fence/raise-counter
local counterTtlMs = ARGV[1]

local function raiseShared(lock, counter, readers, token, fence)
  local isReader = redis.call('ZSCORE', readers, token) and redis.call('GET', lock) == SHARED
  if not isReader then return NOT_OWNED end
  return raiseCounter(counter, fence, counterTtlMs) and DONE or notACounter(counter)
end

local replies = {}
for i = 1, #KEYS / 3 do
  local lock, counter, readers = KEYS[3 * i - 2], KEYS[3 * i - 1], KEYS[3 * i]
  local token, fence = ARGV[3 * i - 1], ARGV[3 * i + 1]
  replies[i] = raiseShared(lock, counter, readers, token, fence)
end
return replies

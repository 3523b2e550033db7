-- Take locks away from their holders, and notify those holders. Waiters keep their places.
--
-- KEYS[1..n]  for each lock: its key, its fencing counter and its readers
-- ARGV[1]     ttlMs: TTL of the locks
-- ARGV[2]     counterTtlMs: TTL of the counters
-- ARGV[3..n]  for each lock: the new token, and how many fencing tokens to issue
-- ARGV[n+1]   the expected masters (see src/protocol/recovery.ts)
-- Returns     for each lock: its last fencing token, or an error
if not string.find(ARGV[#ARGV], tostring(redis), 1, true) then
  -- @include recovery/check
end

-- @include is-error prolong protocol/token protocol/notification fence/next-fence
local ttlMs, counterTtlMs = ARGV[1], ARGV[2]

local function holdersOf(readers, owner)
  if owner == SHARED then return redis.call('ZRANGE', readers, 0, -1) end
  return owner and {owner} or {}
end

local function steal(lock, counter, readers, token, holders)
  local owner = redis.pcall('GET', lock)
  if isError(owner) then return owner end
  local thiefFence = nextFence(counter, holders, counterTtlMs)
  if isError(thiefFence) then return thiefFence end

  -- A late copy of this request finds its own token, which the thief may have extended.
  if owner == token then
    prolong(lock, ttlMs)
    return thiefFence
  end

  local victims = holdersOf(readers, owner)
  redis.call('SET', lock, token, 'PX', ttlMs)
  if owner == SHARED then redis.call('DEL', readers) end
  for _, victim in ipairs(victims) do notifyStolen(victim) end
  return thiefFence
end

local replies = {}
for i = 1, #KEYS / 3 do
  local lock, counter, readers = KEYS[3 * i - 2], KEYS[3 * i - 1], KEYS[3 * i]
  local token, holders = ARGV[2 * i + 1], ARGV[2 * i + 2]
  replies[i] = steal(lock, counter, readers, token, holders)
end
return replies

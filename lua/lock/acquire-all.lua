-- Acquire several locks for one token: all of them, or none. The locks get one common fencing
-- token. With a previous token, this adopts locks that the previous token still owns.
--
-- KEYS[1..n]  for each lock: its key and its fencing counter; all in one hash slot
-- ARGV[1]     ttlMs: TTL of the locks
-- ARGV[2]     counterTtlMs: TTL of the counters
-- ARGV[3]     token
-- ARGV[4]     the previous token, or "" to acquire free locks
-- ARGV[n]     the expected masters (see src/protocol/recovery.ts)
-- Returns     the same for each lock: the fencing token; or, below 0, how long somebody else still
--             holds one of the locks; or an error
--
-- After a restart or a failover, a master may lack locks, so the locker has to identify it first.
-- @include recovery/return-if-master-is-unexpected

-- @include is-error prolong protocol/replies fence/next-fence
local ttlMs, counterTtlMs, token = ARGV[1], ARGV[2], ARGV[3]
-- GET returns false for a free lock, so false also stands for "no previous token".
local previousToken = ARGV[4] ~= '' and ARGV[4]

-- Returns nil if all locks can be acquired. Otherwise returns the longest wait, or an error.
local function refusal()
  local longest
  for i = 1, #KEYS, 2 do
    local lock = KEYS[i]
    local owner = redis.pcall('GET', lock)
    if isError(owner) then return owner end
    if owner ~= token and owner ~= previousToken then
      longest = math.min(longest or 0, heldReply(lock))
    end
  end
  return longest
end

-- Returns a fencing token that is new for each of the locks, or an error.
local function commonFence()
  local highest = 0
  for i = 1, #KEYS, 2 do
    local counter = KEYS[i + 1]
    local fence = nextFence(counter, '1', counterTtlMs)
    if isError(fence) then return fence end
    highest = math.max(highest, fence)
  end
  return highest
end

local function acquireAll()
  -- An adoption needs no more memory, but a full server refuses it unless PEXPIRE writes first.
  if previousToken then
    for i = 1, #KEYS, 2 do prolong(KEYS[i], ttlMs) end
  end

  local fence = commonFence()
  if isError(fence) then return fence end
  for i = 1, #KEYS, 2 do
    local lock, counter = KEYS[i], KEYS[i + 1]
    redis.call('SET', counter, string.format('%.0f', fence), 'PX', counterTtlMs)
    -- A late copy of this request finds its own token, which the holder may have extended.
    local isCopy = redis.call('GET', lock) == token
    if isCopy then prolong(lock, ttlMs) else redis.call('SET', lock, token, 'PX', ttlMs) end
  end
  return fence
end

return sameReplies(refusal() or acquireAll(), #KEYS / 2)

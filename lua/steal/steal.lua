-- Take locks away from their holders at once, and notify those holders. Waiters keep their places,
-- but the thieves among them are overtaken.
--
-- KEYS[1..n]  for each lock: its key, its fencing counter, its readers and its thieves
-- ARGV[1]     ttlMs: TTL of the locks
-- ARGV[2]     counterTtlMs: TTL of the counters
-- ARGV[3..n]  for each lock: the new token, and how many fencing tokens to issue
-- ARGV[n+1]   the expected masters (see src/protocol/recovery.ts)
-- Returns     for each lock: its last fencing token, or an error
--
-- After a restart or a failover, a master may lack locks, so the locker has to identify it first.
-- @include recovery/return-if-master-is-unexpected

-- @include is-error prolong protocol/token protocol/notification fence/next-fence
-- @include force-out steal/thieves
local ttlMs, counterTtlMs = ARGV[1], ARGV[2]

local function steal(lock, counter, readers, thieves, token, holders)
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
  if redis.call('EXISTS', thieves) == 1 then serveTicket(thieves, ticketOfNow()) end
  for _, victim in ipairs(victims) do notifyStolen(victim) end
  return thiefFence
end

local replies = {}
for i = 1, #KEYS / 4 do
  local lock, counter = KEYS[4 * i - 3], KEYS[4 * i - 2]
  local readers, thieves = KEYS[4 * i - 1], KEYS[4 * i]
  local token, holders = ARGV[2 * i + 1], ARGV[2 * i + 2]
  replies[i] = steal(lock, counter, readers, thieves, token, holders)
end
return replies

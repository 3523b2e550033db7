-- With a `volatile-*` policy, a full server evicts only keys that have a TTL, such as locks. A
-- cache has many such keys that are older than any lock. If only few are left, each eviction may
-- have taken a lock. The memory state of a master changes when that can have happened:
--
--   .                the server has no limit, or another policy
--   =17:2:roomy.     few keys have a TTL, and there were 17 evictions and 2 flushes so far
--   =many:2:tight.   many keys have a TTL, and at least half of the memory is used
--
-- @include recovery/identity
local FEW_KEYS = 1000
local MANY = 'many'

local function evictedKeys() return fieldIn(infoOf('stats'), 'evicted_keys') or '0' end

-- Returns how many keys were evicted, or MANY while that does not matter.
local function evictionsToWatch()
  local keysWithTtl = 0
  for count in string.gmatch(infoOf('keyspace'), 'expires=(%d+)') do
    keysWithTtl = keysWithTtl + count
  end
  return keysWithTtl < FEW_KEYS and evictedKeys() or MANY
end

local function flushCount()
  local count = 0
  for each in string.gmatch(infoOf('commandstats'), 'cmdstat_flush%a+:calls=(%d+)') do
    count = count + each
  end
  return count
end

-- Returns the memory state, and its evictions and flushes if it has them.
local function readMemoryState()
  local memory = infoOf('memory')
  local maxBytes = tonumber(fieldIn(memory, '\nmaxmemory')) or 0
  if maxBytes == 0 or not string.find(memory, 'maxmemory_policy:volatile', 1, true) then
    return '.'
  end
  local isTight = 2 * (tonumber(fieldIn(memory, '\nused_memory')) or maxBytes) >= maxBytes
  local evictions, flushes = evictionsToWatch(), flushCount()
  local state = '=' .. evictions .. ':' .. flushes .. (isTight and ':tight.' or ':roomy.')
  return state, evictions, flushes
end

-- The last argument of each script that grants, renews or passes on a lock names the masters that
-- the locker expects. src/protocol/recovery.ts describes that argument.
--
-- @include recovery/identity
local ANY_MASTER, SETTLED_MASTER = 'any', 'settled'
local MAX_PAUSE_MS = 10000

-- Returns an error with the ID of this master, unless the locker expects this master.
local function refusalUnless(expected)
  if expected == ANY_MASTER then return nil end
  local id, ranMs, wasPromoted = readIdentity()
  -- A replica refuses each write by itself.
  if not id or string.find(expected, id, 1, true) then return nil end
  if expected == SETTLED_MASTER and ranMs >= MAX_PAUSE_MS and not wasPromoted then return nil end
  return redis.error_reply('UNEXPECTED master ' .. id)
end

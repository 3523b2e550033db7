-- Read a result.
--
-- KEYS[1]  the result
-- ARGV[1]  1 to get only the beginning of the result, which has its fencing token; otherwise 0
-- Returns  {result, ttlMs, the time of the server in milliseconds}. If there is no result, the
--          first two are nil and -2
--
-- @include is-error server-ms protocol/token protocol/result
local resultKey = KEYS[1]
local isHeadEnough = ARGV[1] == '1'

local function isAnotherLock()
  local value = redis.pcall('GET', resultKey)
  return value == SHARED or (type(value) == 'string' and beginsWithToken(value))
end

local result = readResult(resultKey)
-- Another lock has the key only for a while. The work runs meanwhile, but its result is not stored.
if isError(result) and isAnotherLock() then return {false, -2, serverMs()} end
if isError(result) then return result end
if result and isHeadEnough then result = headOfResult(result) end
return {result, redis.call('PTTL', resultKey), serverMs()}

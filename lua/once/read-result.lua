-- Read a result.
--
-- KEYS[1]  the result
-- ARGV[1]  1 to get only the beginning of the result, which has its fencing token; otherwise 0
-- Returns  {result, ttlMs, the time of the server in milliseconds}. If there is no result, the
--          first two are nil and -2
--
-- @include foreign-key is-error server-ms protocol/result
local resultKey = KEYS[1]
local isHeadEnough = ARGV[1] == '1'

local result = readResult(resultKey)
-- Beside a foreign key the work still runs, and only storing its result fails.
if isWrongType(result) then return {false, -2, serverMs()} end
if isError(result) then return result end
if result and isHeadEnough then result = headOfResult(result) end
return {result, redis.call('PTTL', resultKey), serverMs()}

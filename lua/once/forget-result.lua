-- Replace a result with a marker. A run that began before the marker was stored notices the change,
-- and does not store its own result.
--
-- KEYS[1]  the result
-- ARGV[1]  the marker: "forgotten", a space and a unique string
-- ARGV[2]  ttlMs: TTL of the marker
-- Returns  an empty list
--
-- @include is-error protocol/result
local resultKey = KEYS[1]
local marker, ttlMs = ARGV[1], ARGV[2]

local stored = readResult(resultKey)
if isError(stored) then return stored end
redis.call('SET', resultKey, marker, 'PX', ttlMs)
return {}

-- Read from a marker how long ago lockers have noticed a takeover and an eviction.
--
-- KEYS[1]  the marker (see recovery/identify-master.lua)
-- Returns  those two times in milliseconds. A time is huge if there is no sign of that event
--
-- @include server-ms
local since, evictedAt = unpack(redis.call('HMGET', KEYS[1], 'since', 'evictedAt'))

return {serverMs() - (tonumber(since) or 0), serverMs() - (tonumber(evictedAt) or 0)}

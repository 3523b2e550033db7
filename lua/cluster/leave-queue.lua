-- Remove a waiter from a wait queue. This takes the place of release.lua while a Cluster moves a
-- slot, because the lock and its queue can then be on different servers.
--
-- KEYS[1]  the wait queue
-- ARGV[1]  the waiter's token
-- Returns  {1}; or {0} if the waiter was not in the queue
--
-- @include foreign-key is-error
local queue, token = KEYS[1], ARGV[1]

local removed = redis.pcall('HDEL', queue, token)
if isWrongType(removed) then return {0} end
return isError(removed) and removed or {removed}

-- Acquire a lock without a fencing token. While a Cluster moves a slot, the lock and its counter
-- can be on different servers, so issue-fence.lua issues the fencing token afterwards.
--
-- KEYS[1]  the lock
-- ARGV[1]  ttlMs: TTL of the lock
-- ARGV[2]  its token
-- ARGV[n]  the expected masters (see src/protocol/recovery.ts)
-- Returns  {DONE}; or a list with a number below 0: how long somebody else still holds the lock
--
-- After a restart or a failover, a master may lack locks, so the locker has to identify it first.
-- @include recovery/return-if-master-is-unexpected

-- @include prolong protocol/replies
local lock = KEYS[1]
local ttlMs, token = ARGV[1], ARGV[2]

if redis.call('SET', lock, token, 'PX', ttlMs, 'NX') then return {DONE} end
if redis.call('GET', lock) ~= token then return {heldReply(lock)} end

-- The lock was granted to this waiter, or the client has sent the request twice.
prolong(lock, ttlMs)
return {DONE}

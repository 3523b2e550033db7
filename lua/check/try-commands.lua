-- Try each command that the scripts of a locker use, to find out which of them the user may not
-- run. The key is a string, so a command for a hash or a sorted set fails with WRONGTYPE, and
-- writes nothing. The server looks at the permission before it looks at the type.
--
-- KEYS[1]  a key that nobody else uses; it expires after a second
-- Returns  for each command that has failed: its name, a space and the text of its error. If SET
--          fails, no other command is tried
local key = KEYS[1]
local failures = {}

local function note(command, reply)
  local hasFailed = type(reply) == 'table' and reply.err
  if hasFailed then failures[#failures + 1] = command .. ' ' .. reply.err end
end

local function tryOnKey(command, ...) note(command, redis.pcall(command, key, ...)) end

tryOnKey('SET', '0', 'PX', '1000')
if #failures > 0 then return failures end

for _, command in ipairs({'EXISTS', 'GET', 'MGET', 'PTTL', 'HGETALL', 'HLEN'}) do
  tryOnKey(command)
end
for _, command in ipairs({'INCRBY', 'PEXPIRE', 'HDEL', 'HGET', 'HMGET', 'ZREM', 'ZSCORE'}) do
  tryOnKey(command, '1000')
end
for _, command in ipairs({'HINCRBY', 'HSET', 'HSETNX', 'ZADD'}) do tryOnKey(command, '1', '1') end
for _, command in ipairs({'ZCOUNT', 'ZRANGE', 'ZRANGEBYSCORE', 'ZREMRANGEBYSCORE'}) do
  tryOnKey(command, '0', '0')
end
-- DEL comes last, because a later command would create the key without a TTL.
tryOnKey('DEL')

note('TIME', redis.pcall('TIME'))
note('PUBLISH', redis.pcall('PUBLISH', 'holdfast:check', ''))
note('SCAN', redis.pcall('SCAN', '0', 'COUNT', '1'))
note('INFO', redis.pcall('INFO', 'cluster'))
return failures

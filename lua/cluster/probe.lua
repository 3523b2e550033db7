-- Write, read or delete a marker, to find out whether a proxy sends scripts with different first
-- keys to the same server. The marker is a hash, so that it is never taken for a lock. The
-- action 'read' also serves to test a connection, with any key as the marker.
--
-- KEYS[1]  the key by which a proxy chooses the server; it is not touched
-- KEYS[2]  the marker
-- ARGV[1]  action: 'write', 'read' or 'delete'
-- ARGV[2]  ttlMs: TTL of a marker that is written
-- Returns  {1} if this server had the marker before the call, else {0}
local _, markerKey = KEYS[1], KEYS[2]
local action, ttlMs = ARGV[1], ARGV[2]

local exists = redis.call('EXISTS', markerKey)
if action == 'write' then
  redis.call('HSET', markerKey, 'probe', '1')
  redis.call('PEXPIRE', markerKey, ttlMs)
elseif action == 'delete' then
  redis.call('DEL', markerKey)
end
return {exists}

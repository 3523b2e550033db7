-- Say who this master is, and whether it has taken over from another master or may have evicted
-- locks.
--
-- The marker shares those findings with all processes. It is a hash, and times are on this server's
-- clock. A marker that names another master has come with a snapshot or from replication.
-- check/read-pause.lua reads it too.
--
--   id         the master that has written the marker
--   metAt      when a locker has first identified that master, which has granted no lock before
--   since      when that master has taken over at the latest, or 0 if there is no sign of that
--   evictedAt  when an identification has last found evictions that can have reached locks, or 0
--   counts     "<evictions> <flushes> <time>" of a recent call, with a `volatile-*` policy
--
-- In a Cluster, a resharding can take the marker to another master. Two rules make up for that:
--
--   - A locker keeps a copy of each master's marker: "<id> <metAt> <since> <evictedAt>".
--   - For a locker that has used the Cluster before, a master is a successor if the locker has not
--     identified it, and it was promoted, or has started since that first use.
--
-- KEYS[1]  the key by which a Cluster or a proxy chooses the server; it is not touched
-- KEYS[2]  optional: the marker
-- ARGV[1]  the ID of the master that the locker has identified at KEYS[1] before, or ""
-- ARGV[2]  how many milliseconds ago the locker has last heard from that master, or ""
-- ARGV[3]  how many milliseconds ago the locker has last been unable to reach Redis, or ""
-- ARGV[4]  `counts` of that master's latest reply to the locker, in case there is no marker
-- ARGV[5]  in a Cluster: how many milliseconds ago the locker first identified any master, or ""
-- ARGV[6]  in a Cluster: the locker's copies, separated by commas, or ""
-- Returns  {"master", its ID, its Lua address, for how long it has run, `since`, the present time,
--          its memory state, `evictedAt`, `counts`, the copy for the locker};
--          {"replica"}; {"forbidden"} if the user must not run INFO; or else {"anonymous"}
--
-- @include server-ms recovery/identity recovery/eviction
local _, markerKey = KEYS[1], KEYS[2]
local knownId, knownCounts = ARGV[1], ARGV[4]
local heardAgoMs, cutOffAgoMs = tonumber(ARGV[2]) or math.huge, tonumber(ARGV[3]) or math.huge
local clusterUsedMs, copies = tonumber(ARGV[5]), ARGV[6]

-- By default, the snapshot of a server that is in use is at most an hour old.
local MARKER_TTL_MS = 7200000
-- A promoted master of a Cluster pauses if it has no marker, which a monthly job should be spared.
local PROMOTED_MARKER_TTL_MS = 35 * 86400000
-- An unchanged marker gets its TTL again only this often, because each write is replicated.
local REWRITE_MS = 240000
-- A client can take this long to notice that its server is back.
local RECONNECT_MS = 2000
-- A server loads its snapshot at least this fast.
local LOADED_BYTES_PER_MS = 10000
-- A locker that holds a lock identifies a `volatile-*` server every few seconds. So with older
-- counts, nobody has held a lock when the keys were evicted.
local MAX_COUNTS_AGE_MS = 60000
-- Unchanged counts get the present time only this often.
local RECOUNT_MS = 10000

local id, ranMs, wasPromoted = readIdentity()
if id == false then return {'replica'} end
if not id then
  local _, failure = infoOf('server')
  local isForbidden = failure and (failure:find('ACL') or failure:find('user executing'))
  return {isForbidden and 'forbidden' or 'anonymous'}
end
local now = serverMs()

-- A master forgets its term an hour after its last replica has gone, and is still the same master.
local function isPredecessor(other)
  if not other or other == '' or other == id then return false end
  return wasPromoted or other:sub(1, PROCESS_LENGTH) ~= id:sub(1, PROCESS_LENGTH)
end

-- Returns when this master has taken over at the latest. Redis does not say when it was promoted,
-- or when it had loaded its data, so its size and the locker's own history give an estimate.
local function takeoverTime(identifiedAt, knowsPredecessor)
  if wasPromoted then return identifiedAt end
  local loadMs = (tonumber(fieldIn(infoOf('memory'), '\nused_memory')) or 0) / LOADED_BYTES_PER_MS
  local servedMs = math.max(0, math.floor(ranMs - loadMs))
  if not knowsPredecessor then return math.min(identifiedAt, now - servedMs) end
  local hasRunBesidePredecessor = ranMs > heardAgoMs
  if hasRunBesidePredecessor then return identifiedAt end
  return math.min(identifiedAt, now - math.min(servedMs, cutOffAgoMs + RECONNECT_MS))
end

-- Returns the present counts, and whether an eviction since the earlier counts can have reached
-- locks. A flush leaves few keys with a TTL too, of a cache whose evictions were harmless.
local function recount(earlier, evictions, flushes)
  if not evictions then return '', false end
  local present = string.format('%.0f %.0f %.0f', evictions, flushes, now)
  local evictionsBefore, flushesBefore, countedAt = earlier:match('^(%d+) (%d+) (%d+)$')
  if tonumber(flushesBefore) ~= flushes then return present, false end
  local ageMs = now - countedAt
  if evictions <= tonumber(evictionsBefore) then
    return ageMs < RECOUNT_MS and earlier or present, false
  end
  return present, ageMs < MAX_COUNTS_AGE_MS and hasFewKeysWithTtl()
end

local fields = {'id', 'metAt', 'since', 'evictedAt', 'counts'}
local marker = markerKey and redis.pcall('HMGET', markerKey, unpack(fields)) or {}
local isOwnMarker = marker[1] and not isPredecessor(marker[1])
local own = isOwnMarker and marker or {}
local copy = {string.match(copies, '(' .. id .. ') (%d+) (%d+) (%d+)')}

-- Returns the later of the times that the marker and its copy have in a field.
local function latest(field)
  return math.min(now, math.max(tonumber(own[field]) or 0, tonumber(copy[field]) or 0))
end

local identifiedAt = math.min(now, tonumber(own[2]) or now, tonumber(copy[2]) or now)
local since, evictedAt = latest(3), latest(4)
local isNewToCluster = copies ~= '' and not copy[1] and (wasPromoted or ranMs < clusterUsedMs)
local knowsPredecessor = isPredecessor(knownId) or isNewToCluster
if knowsPredecessor or isPredecessor(marker[1]) then
  since = math.max(since, takeoverTime(identifiedAt, knowsPredecessor))
end

local memoryState, evictions, flushes = readMemoryState()
if isPredecessor(knownId) then knownCounts = string.format('0 0 %.0f', now) end
local counts, mayHaveEvictedLocks = recount(own[5] or knownCounts, evictions, flushes)
if mayHaveEvictedLocks then evictedAt = now end

if markerKey and not marker.err then
  local isSame = marker[1] == id and tonumber(marker[3]) == since and marker[5] == counts
  -- A marker with a TTL would be evicted together with the locks.
  local needsTtl = not evictions
  local ttlMs = clusterUsedMs and wasPromoted and PROMOTED_MARKER_TTL_MS or MARKER_TTL_MS
  if not isSame or (needsTtl and redis.call('PTTL', markerKey) < ttlMs - REWRITE_MS) then
    -- A server that refuses writes must still say who it is. DEL removes the TTL, and comes first
    -- because a server that is out of memory refuses HSET as the first write.
    redis.pcall('DEL', markerKey)
    redis.pcall('HSET', markerKey,
      'id', id, 'metAt', identifiedAt, 'since', since, 'evictedAt', evictedAt, 'counts', counts)
    if needsTtl then redis.pcall('PEXPIRE', markerKey, ttlMs) end
  end
end
local newCopy = string.format('%s %.0f %.0f %.0f', id, identifiedAt, since, evictedAt)
return {'master', id, tostring(redis), ranMs, since, now, memoryState, evictedAt, counts, newCopy}

-- @include is-error server-ms prolong protocol/token
-- @include fence/next-fence fence/keep-counter readers/members

-- Returns the fencing token for a reader, or an error. The first reader takes a new fencing token,
-- which is larger than that of every earlier writer. Readers who join it take the same one.
local function readerFence(counter, isShared, counterTtlMs)
  local fence = isShared and readCounter(counter) or 0
  -- A counter below the floor may come from a node that has restarted with older data.
  if fence <= fenceFloor() then return nextFence(counter, '1', counterTtlMs) end
  return fence
end

-- Adds a token to the readers of a lock that is free or shared. Returns the token's fencing token,
-- or an error.
local function joinReaders(lock, counter, readers, token, ttlMs, counterTtlMs)
  local isShared = redis.call('EXISTS', lock) == 1
  local fence = readerFence(counter, isShared, counterTtlMs)
  if isError(fence) then return fence end

  if isShared then
    redis.call('ZREMRANGEBYSCORE', readers, '-inf', serverMs())
  else
    local failure = clearReaders(readers)
    if failure then return failure end
  end
  prolongMembers(readers, membersOf(token), ttlMs)
  if isShared then prolong(lock, ttlMs) else redis.call('SET', lock, SHARED, 'PX', ttlMs) end
  prolong(readers, ttlMs)

  -- The counter has to outlive the reader who stays longest, who may be another reader.
  if isShared then keepCounter(counter, string.format('%.0f', 2 * redis.call('PTTL', lock))) end
  return fence
end

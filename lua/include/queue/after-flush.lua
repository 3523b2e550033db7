-- A flush removes a lock whose holder is still working, and which learns of that only at its next
-- renewal. A waiter can tell: it has had a place in the wait queue, and now that queue, the lock
-- and its counter are all gone. The waiter then closes the lock for long enough, for all callers.
local FLUSHED = 'flushed'

-- Takes a wait type that begins with ">" and that time (see src/protocol/wait-type.ts). Returns the
-- owner of the lock, and the wait type without that beginning.
local function closeIfFlushed(lock, counter, queue, owner, repeatedWaitType)
  local closeMs, waitType = string.match(repeatedWaitType, '^>(%d+) (.*)$')
  if owner or redis.call('EXISTS', queue, counter) > 0 then return owner, waitType end
  redis.call('SET', lock, FLUSHED, 'PX', closeMs)
  return FLUSHED, waitType
end

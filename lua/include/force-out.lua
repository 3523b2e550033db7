-- @include protocol/token fence/next-fence queue/pass-on readers/members readers/leave

-- Returns the tokens that hold a lock: its owner, or all its readers.
local function holdersOf(readers, owner)
  if owner == SHARED then return redis.call('ZRANGE', readers, 0, -1) end
  return owner and {owner} or {}
end

-- Takes a lock from some of its holders, and passes it on to the wait queue. The caller has to
-- notify those holders.
local function forceOut(lock, queue, readers, counter, owner, holders)
  if owner == SHARED then
    leaveReaders(lock, readers, queue, holders)
  else
    redis.call('DEL', lock)
    passOn(lock, queue)
  end
  -- After a restart, a holder that misses its notification would otherwise put the lock back.
  if isOfHoldfast(owner) then nextFence(counter, '1', counterTtlFor(redis.call('PTTL', lock))) end
end

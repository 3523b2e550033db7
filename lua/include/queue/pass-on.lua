-- How a free lock gets to the next waiter. The waiter's process may have been stopped or killed, so
-- whatever a waiter gets without having just asked for it lasts only for a short time:
--
--   waiter                          what happens                       if the waiter stays silent
--   wants the lock, has just asked  holds it when it is notified       lock lasts for its TTL
--   wants the lock                  has to confirm it with a request   lock lasts for CONFIRM_MS
--   wants a permit or its turn      stays first, and has to request    is skipped after REQUEST_MS
--   watches                         is woken, and leaves the queue     holds nobody up
--
-- @include server-ms protocol/entry protocol/notification protocol/replies
-- @include fence/next-fence queue/first-waiters

-- Both times are long enough for a waiter that polls every 100 ms, and short enough that a stopped
-- waiter does not hold the others up for long.
local CONFIRM_MS = 250
local REQUEST_MS = 300

-- Wakes a waiter, which keeps its place for at most REQUEST_MS unless it sends a request. Returns
-- false if the waiter seems to be gone.
local function giveTurn(queue, token, waitType)
  if not wake(token, waitType) then return false end
  local entry = redis.call('HGET', queue, token)
  local expiry = math.min(expiryIn(entry), serverMs() + REQUEST_MS)
  redis.call('HSET', queue, token, entryOf(arrivalIn(entry), expiry, waitTypeIn(entry)))
  return true
end

-- Whether a waiter's last request is recent enough to grant the lock outright. The waiter counts
-- the validity from that request, and should not lose more than a twentieth of the TTL.
local function hasJustAsked(silentMs, ttlMs)
  return silentMs <= math.min(REQUEST_MS, ttlMs / 20)
end

-- Sets a free lock to the token of a waiter. Returns false, and leaves the lock free, if the waiter
-- seems to be gone.
local function grantLock(lock, token, waitType, silentMs, counter)
  local ttlMs, holders = detailsOf(waitType)
  if counter and ttlMs and hasJustAsked(silentMs, ttlMs) then
    -- A waiter starts its work at `granted`, and can receive a message that PUBLISH has not
    -- counted. So `granted` cannot be taken back, and another message has to find a killed waiter.
    if not seemsToListen(token, waitType) then return false end
    local lastFence = nextFence(counter, holders, counterTtlFor(ttlMs))
    if type(lastFence) == 'number' then
      redis.call('SET', lock, token, 'PX', ttlMs)
      notifyGranted(token, waitType, lastFence)
      return true
    end
  end

  if not wake(token, waitType) then return false end
  redis.call('SET', lock, token, 'PX', CONFIRM_MS)
  return true
end

-- Passes a free lock on to the wait queue. Returns GRANTED, NOTIFIED or NOBODY_WAITS. Without
-- `counter`, no fencing token can be issued, so the waiter always has to confirm the lock.
local function passOn(lock, queue, counter)
  local outcome = NOBODY_WAITS
  while true do
    local token, waitType, silentMs = firstWaiter(queue, EVERYONE)
    if not token then return outcome end

    local kind = kindOf(waitType)
    if kind == WAIT_FOR_TURN or kind == WAIT_FOR_PERMIT then
      if giveTurn(queue, token, waitType) then return NOTIFIED end
      redis.call('HDEL', queue, token)
    elseif kind == WAIT_FOR_CHANGE then
      if wake(token, waitType) then outcome = NOTIFIED end
      redis.call('HDEL', queue, token)
    else
      -- HDEL comes first, because a server that is out of memory refuses SET as the first write.
      redis.call('HDEL', queue, token)
      if grantLock(lock, token, waitType, silentMs, counter) then return GRANTED end
    end
  end
end

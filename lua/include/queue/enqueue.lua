-- @include foreign-key is-full server-ms protocol/entry protocol/queue-index queue/foreign-queue
-- @include protocol/token

-- How many thieves this call of the script has added to a queue.
local addedThieves

-- An open index has to know every waiter of its group; see queue/first-waiters.lua.
local function addToOpenIndex(queue, token, entry)
  local index = readIndex(queue, groupOf(waitTypeIn(entry)))
  if not (index and index.isOpen and isCurrent(index)) then return end
  addPage(queue, index, placeOf(token, entry))
  writeHead(queue, index)
end

-- Returns the arrival of a waiter that is new in a queue.
local function newArrival(queue, token)
  if not waitsAsThief(token) then return arrivalAt(serverUs()) end

  -- @lazy
  -- An index takes a waiter that it lacks for the last one.
  deleteIndex(queue, EVERYONE)
  deleteIndex(queue, IN_LINE)
  -- The clock stands still during a script, but the thieves of one batch have an order too.
  addedThieves = (addedThieves or 0) + 1
  return thiefArrivalAt(serverUs() + addedThieves - 1)
end

-- Adds a waiter to the end of a wait queue, or a thief behind the other thieves. If the waiter is
-- there already, renews its entry, and the waiter keeps its place. On a full server, a waiter
-- behind a holder does without a place, but a thief could not ask the holder to stop without one.
-- Returns whether the waiter has a place.
local function enqueue(queue, token, waitType, isHeld)
  local known = redis.pcall('HGET', queue, token)
  if isWrongType(known) or not (known or mayJoinQueue(queue)) then return false end
  -- A second try raises an error, in the form that this server gives to errors of scripts.
  if isError(known) then redis.call('HGET', queue, token) end

  local arrival = known and arrivalIn(known) or newArrival(queue, token)
  local entry = entryOf(arrival, serverMs() + ENTRY_TTL_MS, waitType)
  local added = redis.pcall('HSET', queue, token, entry)
  if isHeld and isFull(added) and not waitsAsThief(token) then return false end
  if isError(added) then redis.call('HSET', queue, token, entry) end
  redis.call('PEXPIRE', queue, QUEUE_TTL_MS)
  if not known then addToOpenIndex(queue, token, entry) end
  return true
end

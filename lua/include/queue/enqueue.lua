-- @include foreign-key is-full server-ms protocol/entry protocol/queue-index queue/foreign-queue

-- An open index has to know every waiter of its group; see queue/first-waiters.lua.
local function addToOpenIndex(queue, token, entry)
  local index = readIndex(queue, groupOf(wishIn(entry)))
  if not (index and index.isOpen and isCurrent(index)) then return end
  addPage(queue, index, placeOf(token, entry))
  writeHead(queue, index)
end

-- Adds a waiter to the end of a wait queue. If the waiter is there already, renews its entry, and
-- the waiter keeps its place. On a full server, a waiter behind a holder does without a place.
-- Returns whether the waiter has a place.
local function enqueue(queue, token, wish, isHeld)
  local known = redis.pcall('HGET', queue, token)
  if isWrongType(known) or not (known or mayJoinQueue(queue)) then return false end
  -- A second try raises an error, in the form that this server gives to errors of scripts.
  if isError(known) then redis.call('HGET', queue, token) end

  local arrival = known and arrivalIn(known) or arrivalAt(serverUs())
  local entry = entryOf(arrival, serverMs() + ENTRY_TTL_MS, wish)
  local added = redis.pcall('HSET', queue, token, entry)
  if isHeld and isFull(added) then return false end
  if isError(added) then redis.call('HSET', queue, token, entry) end
  redis.call('PEXPIRE', queue, QUEUE_TTL_MS)
  if not known then addToOpenIndex(queue, token, entry) end
  return true
end

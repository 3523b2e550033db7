-- Undo adoptions: give permits back to their previous token, if the adopting token holds them.
--
-- KEYS[1..n]  for each lock: its key and its readers
-- ARGV[1..n]  for each lock: its token, the previous token, and for how many milliseconds the
--             permits can still be adopted
-- Returns     for each lock: DONE; or NOT_OWNED, with nothing changed
--
-- @include server-ms prolong protocol/token protocol/replies readers/members
local function giveBackShared(lock, readers, token, previousToken, ttlMs)
  local members = membersOf(token)
  local isHolder = expiryOf(readers, members) > serverMs() and redis.call('GET', lock) == SHARED
  if not isHolder then return NOT_OWNED end

  -- PEXPIRE comes first, because a server that is out of memory refuses ZADD as the first write.
  prolong(lock, ttlMs)
  setMembers(readers, membersOf(previousToken), ttlMs)
  removeMembers(readers, members)
  prolong(readers, ttlMs)
  fitToReaders(lock, readers)
  return DONE
end

local replies = {}
for i = 1, #KEYS / 2 do
  local lock, readers = KEYS[2 * i - 1], KEYS[2 * i]
  local token, previousToken, ttlMs = ARGV[3 * i - 2], ARGV[3 * i - 1], ARGV[3 * i]
  replies[i] = giveBackShared(lock, readers, token, previousToken, ttlMs)
end
return replies

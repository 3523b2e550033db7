-- Let readers expire after a given time, each only if its token is still among the readers.
--
-- KEYS[1..n]  for each lock: its key and its readers
-- ARGV[1..n]  for each lock: its token, and for how many milliseconds the token stays a reader
-- Returns     for each lock: DONE; or NOT_OWNED, with nothing changed
--
-- @include server-ms prolong protocol/token protocol/replies readers/members
local function releaseSharedLater(lock, readers, token, ttlMs)
  local members = membersOf(token)
  local isReader = expiryOf(readers, members) > 0 and redis.call('GET', lock) == SHARED
  if not isReader then return NOT_OWNED end

  -- PEXPIRE comes first, because a server that is out of memory refuses ZADD as the first write.
  prolong(lock, ttlMs)
  setMembers(readers, members, ttlMs)
  prolong(readers, ttlMs)
  fitToReaders(lock, readers)
  return DONE
end

local replies = {}
for i = 1, #KEYS / 2 do
  local lock, readers = KEYS[2 * i - 1], KEYS[2 * i]
  local token, ttlMs = ARGV[2 * i - 1], ARGV[2 * i]
  replies[i] = releaseSharedLater(lock, readers, token, ttlMs)
end
return replies

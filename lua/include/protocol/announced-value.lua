-- The value that the holder of a lock has announced. It is stored beside the lock, behind the
-- holder's token and a line break. Only the scripts know this format.
--
--   Zk3v-9Qa_x1B1f.mjl8x2k0\nhttp://10.0.0.7:8080
--   token                    value
--
-- A release does not delete the value, so the value counts only while its token owns the lock.
--
-- @include foreign-key is-error protocol/token
local function announcementOf(token, value) return token .. '\n' .. value end

-- Returns the value in a stored announcement, or false if `token` has not announced it.
local function valueIn(announcement, token)
  local prefix = announcementOf(token, '')
  return string.sub(announcement, 1, #prefix) == prefix and string.sub(announcement, #prefix + 1)
end

-- Returns the stored announcement, false if there is none, or an error.
local function readAnnouncement(valueKey)
  local stored = redis.pcall('GET', valueKey)
  if isWrongType(stored) then return foreignKeyError(valueKey) end
  if not stored or isError(stored) then return stored end
  local hasOurForm = beginsWithToken(stored) and string.find(stored, '\n', 1, true)
  if hasOurForm and (surelyBeginsWithToken(stored) or not livesForEver(valueKey)) then
    return stored
  end
  return foreignKeyError(valueKey)
end

-- The keys beside a lock have ordinary names, so an application or another lock can use one of
-- them. No script may delete, overwrite or expire such a foreign key. The file that owns a format
-- tells its own values from foreign ones by their form. holdfast gives each key a TTL, but a copy
-- of the data can lose all TTLs. So a missing TTL decides only about a value of a doubtful form.
--
-- A script that can do without the key goes on. Any other script fails with the key's name.

-- Whether a reply from `redis.pcall` says that the key has another type.
local function isWrongType(reply)
  return type(reply) == 'table' and string.find(reply.err or '', 'WRONGTYPE', 1, true) ~= nil
end

local function livesForEver(key) return redis.call('PTTL', key) == -1 end

-- Returns a key for an error message. A key can have a megabyte, and any character.
local function quoted(key)
  local shown = #key > 200 and string.sub(key, 1, 100) .. '...' .. string.sub(key, -100) or key
  return '"' .. string.gsub(shown, '%c', '?') .. '"'
end

local function foreignKeyMessage(key)
  return 'WRONGTYPE the key ' .. quoted(key) .. ' has other data than holdfast stores there'
end

local function foreignKeyError(key) return redis.error_reply(foreignKeyMessage(key)) end

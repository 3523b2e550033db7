-- Runs recorded calls of scripts again, and prints each way in which this version of Lua behaves
-- differently. The record comes from stdin as Lua code; see recording.ts.
--
-- A script gets the recorded replies to its commands. It has to send the same commands with the
-- same arguments, and to return the same reply.
local record = assert(load(io.read('a')))()

-- Returns a number as a server passes it to a command.
local function argumentOf(value)
  if type(value) ~= 'number' then return value end
  local integer = math.tointeger(value)
  return integer and string.format('%d', integer) or string.format('%.17g', value)
end

-- Returns a text for what a client would get if a script returned this value.
local function replyOf(value)
  if type(value) == 'number' then return argumentOf((math.modf(value))) end
  if type(value) == 'string' then return string.format('%q', value) end
  if type(value) ~= 'table' then return value and '1' or 'nil' end
  if value.err then return 'error ' .. string.match(value.err, '^%S*') end
  if value.ok then return 'status ' .. value.ok end
  local items = {}
  for i, item in ipairs(value) do items[i] = replyOf(item) end
  return '{' .. table.concat(items, ', ') .. '}'
end

-- Returns the globals of a script. Like Dragonfly and Garnet, they include `unpack` of Lua 5.1.
local function globalsFor(call, send)
  local redis = setmetatable({pcall = send}, {__tostring = function() return call.address end})
  function redis.call(...)
    local reply = send(...)
    if type(reply) == 'table' and reply.err then error(reply) end
    return reply
  end
  -- As in the MemoryRedis that has recorded the calls.
  redis.REDIS_VERSION_NUM = 0x070000
  function redis.error_reply(text) return {err = text} end

  local globals = {KEYS = call.keys, ARGV = call.args, redis = redis, unpack = table.unpack}
  for name in string.gmatch('string table math tonumber tostring type ipairs pairs pcall', '%S+') do
    globals[name] = _G[name]
  end
  return setmetatable(globals, {__index = function(_, name) error('no global ' .. name) end})
end

-- Returns the first difference, or nil.
local function replay(call)
  local sent, difference = 0, nil
  local function send(...)
    local words = {...}
    for i, word in ipairs(words) do words[i] = argumentOf(word) end
    sent = sent + 1
    local expected = call.commands[sent] or {words = {}}
    if replyOf(words) ~= replyOf(expected.words) then
      difference = difference or 'sends ' .. replyOf(words) .. ' for ' .. replyOf(expected.words)
      error(difference)
    end
    return expected.reply
  end

  local script = assert(load(record.texts[call.script], '=script', 't', globalsFor(call, send)))
  local isDone, reply = pcall(script)
  if difference then return difference end
  if not isDone and type(reply) == 'string' then return 'fails: ' .. reply end
  if sent < #call.commands then return 'does not send ' .. replyOf(call.commands[sent + 1].words) end
  if replyOf(reply) ~= replyOf(call.reply) then
    return 'returns ' .. replyOf(reply) .. ' for ' .. replyOf(call.reply)
  end
end

local hasDiffered = {}
for _, call in ipairs(record.calls) do
  local difference = not hasDiffered[call.script] and replay(call)
  if difference then
    hasDiffered[call.script] = true
    print(call.script .. ' ' .. string.gsub(difference, '\n', ' '))
  end
end
print(_VERSION .. ' has run ' .. #record.calls .. ' calls')

/**
 * Lua source that builds the sandbox in which Redis runs scripts. Its arguments are the functions
 * that engine.ts implements in TypeScript.
 *
 * It returns four values: the table of global variables, the error handler, a read-only view of the
 * globals for scripts, and a function that formats a number as an argument of a command.
 */
export const ENVIRONMENT = `
local callCommand, pcallCommand, sha1hex, format, tonumber, addressOfRedis = ...
string.format = format

local function readonly(table, toString)
  return setmetatable({}, {
    __tostring = toString,
    __index = table,
    __newindex = function() error('Attempt to modify a readonly table', 2) end,
    __metatable = false,
  })
end

local variables = setmetatable({}, {
  __index = function(_, name)
    error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
  end,
})
local names = [[
  _VERSION assert collectgarbage error gcinfo getmetatable ipairs load loadstring next pairs
  rawequal rawget rawset select setmetatable tostring type unpack xpcall
]]
for name in string.gmatch(names, '%S+') do variables[name] = _G[name] end
for _, name in ipairs({'coroutine', 'math', 'string', 'table'}) do
  variables[name] = readonly(_G[name])
end
variables.tonumber = tonumber
variables._G = readonly(variables)

-- As in Redis, pcall returns the message of a failed command instead of its error table.
local function results(isDone, ...)
  local reason = ...
  if isDone or type(reason) ~= 'table' then return isDone, ... end
  return false, type(reason.err) == 'string' and reason.err or reason
end
function variables.pcall(...) return results(pcall(...)) end

variables.redis = readonly({
  call = callCommand,
  pcall = pcallCommand,
  sha1hex = sha1hex,
  error_reply = function(text)
    text = string.gsub(text, '^-', '')
    return {err = string.find(text, ' ') and text or 'ERR ' .. text}
  end,
  status_reply = function(text) return {ok = text} end,
  log = function() end,
  replicate_commands = function() return true end,
  REDIS_VERSION_NUM = 0x070000,
  LOG_DEBUG = 0,
  LOG_VERBOSE = 1,
  LOG_NOTICE = 2,
  LOG_WARNING = 3,
}, addressOfRedis)

-- Formats an error as Redis does, with the line of the script. The engine fills in <sha1>.
local getinfo = debug.getinfo
local function handle(reason)
  local level, at = 2, nil
  repeat
    at = getinfo(level, 'Sl')
    level = level + 1
  until not at or at.source == '@user_script'
  local message = type(reason) == 'table' and reason.err or 'ERR ' .. tostring(reason)
  return message .. ' script: <sha1>, on @user_script:' .. (at and at.currentline or 0) .. '.'
end

return variables, handle, variables._G, function(number) return format('%.17g', number) end`;

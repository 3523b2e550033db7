-- Run the user's script if a token still owns all its locks, and otherwise do nothing at all.
--
-- A call is sent again if its connection broke before the reply, and must not run twice. So the
-- latest calls are recorded in a hash, in the field `number % RECORDED_CALLS`:
--
--   Zk3v-9Qa_x1B1f.mjl8x2k0 17 <reply>
--   token                   number, and the reply as MessagePack if that could be recorded
--
-- A repeated call gets the recorded reply, or else the error REPEATED. A missing record proves that
-- a call is new only while the record would still exist. So each call has an expiry: its record is
-- kept until then, and no copy of the call is executed afterwards.
--
-- KEYS[1..n]    the locks, all in one hash slot
-- KEYS[n+1]     the hash of recorded calls, in the same slot
-- KEYS[n+2..m]  the keys of the user's script, in the same slot
-- ARGV[1]       token
-- ARGV[2]       n: the number of locks
-- ARGV[3]       the number of the call: 1 for the first call of this token, then 2, and so on
-- ARGV[4]       1 if the library sends the call again because there was no reply; otherwise 0
-- ARGV[5]       the expiry of the call, on the server's clock
-- ARGV[6..k]    the arguments of the user's script
-- Returns       the error of the user's script, or {status, the server's time in ms, reply}:
--                 DONE               with the reply of the user's script, if it returns one
--                 UNRECORDED         the same, but another copy of the call may have run too
--                 FAILED             with the error of the user's script, if the call is repeated
--                 EXPIRED            the expiry has passed, or is too far away; nothing was done
--                 NOT_OWNED, STOLEN  the token does not own one of the locks; nothing was done
local function work(KEYS, ARGV)
  -- @work
end
-- Everything else is defined below `work`, so that the user's script cannot see it.
-- @include foreign-key is-error prolong server-ms protocol/token protocol/replies
local token, lockCount, callNumber = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3])
local isSentAgain, lifeMs = ARGV[4] == '1', tonumber(ARGV[5]) - serverMs()
local calls = KEYS[lockCount + 1]
local OWN_ARGS = 5
local FAILED, UNRECORDED, EXPIRED = 2, 3, 4

-- These limits bound the memory that the records of one lock can take.
local RECORDED_CALLS = 16
local MAX_RECORDED_BYTES = 16384
local MAX_LIFE_MS = 7200000

-- A record outlives the expiry of its call by this much, because time passes during a script.
local MARGIN_MS = 1000

local field, tokenPrefix = callNumber % RECORDED_CALLS, token .. ' '
local recordPrefix = tokenPrefix .. ARGV[3] .. ' '

-- After a repetition, the library could not tell a plain error from a refusal of the server.
local function replyFor(returned, status, isRepeated)
  if type(returned) ~= 'table' or not returned.err then return {status, serverMs(), returned} end
  return isRepeated and {FAILED, serverMs(), returned.err} or returned
end

local function outcomeIsUnknown()
  return redis.error_reply('REPEATED this was sent before, and the reply to that was lost')
end

local record = redis.pcall('HGET', calls, field)

-- Returns the reply to a call that may have run before, or nil if the call is new.
local function repeatedReply()
  if type(record) ~= 'string' or string.sub(record, 1, #tokenPrefix) ~= tokenPrefix then
    return nil
  end
  local number, packed = string.match(record, '^(%d+) (.*)$', #tokenPrefix + 1)
  if tonumber(number) < callNumber then return nil end
  if tonumber(number) == callNumber and packed ~= '' then
    return replyFor(cmsgpack.unpack(packed), DONE, true)
  end
  return outcomeIsUnknown()
end

-- Whether the hash of recorded calls belongs to an application.
local function isForeignHash()
  local count = redis.pcall('HLEN', calls)
  if isError(count) or count == 0 then return false end
  if count > RECORDED_CALLS then return true end
  local sample = type(record) == 'string' and record or redis.call('HGETALL', calls)[2]
  return not surelyBeginsWithToken(sample) and (not beginsWithToken(sample) or livesForEver(calls))
end

-- Returns false if the server is out of memory, or if the key is foreign or forbidden to the user.
local function recordCall()
  if isForeignHash() then return false end
  if isError(redis.pcall('HSET', calls, field, recordPrefix)) then return false end
  prolong(calls, lifeMs + MARGIN_MS)
  return true
end

local function recordReply(returned)
  -- Some servers have no `cmsgpack`, and reading the name is an error there.
  local isPacked, packed = pcall(function() return cmsgpack.pack(returned) end)
  if isPacked and #packed <= MAX_RECORDED_BYTES then
    redis.pcall('HSET', calls, field, recordPrefix .. packed)
  end
end

local function runWork()
  local keys, args = {}, {}
  for i = lockCount + 2, #KEYS do keys[#keys + 1] = KEYS[i] end
  for i = OWN_ARGS + 1, #ARGV do args[#args + 1] = ARGV[i] end
  return work(keys, args)
end

-- A server that is out of memory accepts the record once the user's script has written something,
-- also if that script fails afterwards. A script that has written nothing can safely run again.
local function runAndRecordAfterwards()
  local hasSucceeded, returned = pcall(runWork)
  if not hasSucceeded and type(returned) ~= 'table' then returned = {err = tostring(returned)} end
  if not recordCall() then return replyFor(returned, UNRECORDED, false) end
  if hasSucceeded then recordReply(returned) end
  return replyFor(returned, DONE, false)
end

-- The record comes first, because the call may have run before its lock was taken away.
local repeated = repeatedReply()
if repeated then return repeated end

for i = 1, lockCount do
  local lock = KEYS[i]
  local owner = redis.call('GET', lock)
  if owner ~= token then return {notOwnedReply(owner), serverMs()} end
end
if lifeMs < 0 or lifeMs > MAX_LIFE_MS then return {EXPIRED, serverMs()} end

if not recordCall() then
  -- If calls cannot be recorded, the first copy of this call may have run without a trace.
  return isSentAgain and outcomeIsUnknown() or runAndRecordAfterwards()
end
local returned = runWork()
recordReply(returned)
return replyFor(returned, DONE, isSentAgain)

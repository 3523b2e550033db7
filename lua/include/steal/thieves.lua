-- What the thieves of a lock remember, in a sorted set beside it. All times are written like the
-- arrival of a thief (see protocol/entry.lua).
--
--   member                          score
--   <asked Hh2b-0Lm_k7Q4.mjl8wzq1   -798220654123999   minus the start of a holder's grace period
--   Zk3v-9Qa_x1B0s1f.mjl8x2k0       798220654123456    a thief's ticket, which is its first arrival
--   pQ7m_c2Rr-a90s5.mjl8x3b7        798220655000000
--   <served                         798220655000000    thieves with a lower ticket are overtaken
--   <asked                          798220655300000    when any thief has last asked
--
-- A holder has one grace period, however many thieves come and give up. It runs only while a thief
-- waits, because a holder can miss the request of a thief that has left.
--
-- The tickets keep the order: a thief that is silent for a second loses its place in the wait
-- queue, and must not stop a newer thief when it comes back.
--
-- If the set is lost or foreign, or Redis is full, each thief counts as new.
--
-- @include digits is-error server-ms protocol/entry protocol/token
local ASKED, SERVED = '<asked', '<served'

-- For this long, a ticket is remembered, and the set outlives its last use.
local THIEVES_TTL_MS = 60000

local function ticketOfNow() return tonumber(thiefArrivalAt(serverUs())) end

local function isOurThieves(thieves)
  local members = redis.pcall('ZRANGE', thieves, '0', '0')
  if members.err then return false end
  local first = members[1]
  return not first or first == SERVED or string.find(first, ASKED) == 1 or beginsWithToken(first)
end

-- Returns nil if the member is not in the set.
local function scoreOf(thieves, member)
  local score = redis.pcall('ZSCORE', thieves, member)
  return not isError(score) and tonumber(score or '') or nil
end

local function raiseTicket(thieves, member, ticket)
  if not isOurThieves(thieves) then return end
  local oldest = ticketOfNow() - THIEVES_TTL_MS * 1000
  redis.call('ZREMRANGEBYSCORE', thieves, '0', digits(oldest))
  redis.pcall('ZADD', thieves, 'GT', digits(ticket), member)
  redis.call('PEXPIRE', thieves, THIEVES_TTL_MS)
end

-- Returns the ticket of a thief, or nil if the thief is overtaken. A new thief gets `arrival`.
local function takeTicket(thieves, thief, arrival)
  local ticket, served = scoreOf(thieves, thief), scoreOf(thieves, SERVED) or 0
  if ticket then return ticket >= served and ticket or nil end
  -- A new thief is never overtaken, even if the server's clock was set back.
  ticket = math.max(arrival, served)
  raiseTicket(thieves, thief, ticket)
  return ticket
end

-- Notes that it is the turn of a ticket. That overtakes all thieves with a lower ticket, and the
-- holders that were asked before are gone.
local function serveTicket(thieves, ticket)
  raiseTicket(thieves, SERVED, ticket)
  if isOurThieves(thieves) then redis.call('ZREMRANGEBYSCORE', thieves, '-inf', '0') end
end

-- Notes that holders are asked to stop. Returns for each the start of its grace period, or else
-- `ticket` if that cannot be stored.
local function noteAsked(thieves, holders, ticket)
  local isOurs, now, starts = isOurThieves(thieves), ticketOfNow(), {}
  local function store(member, score)
    return isOurs and not isError(redis.pcall('ZADD', thieves, score, member))
  end

  -- If this thief has come long after the last request, no thief has waited in between.
  local gapUs = ticket - (scoreOf(thieves, ASKED) or ticket)
  local pauseUs = gapUs > ENTRY_TTL_MS * 1000 and gapUs or 0
  store(ASKED, digits(now))
  for i, holder in ipairs(holders) do
    local member = ASKED .. ' ' .. holder
    local score = scoreOf(thieves, member)
    local start = score and -score + pauseUs or now
    starts[i] = store(member, '-' .. digits(start)) and start or ticket
  end
  if isOurs then redis.call('PEXPIRE', thieves, THIEVES_TTL_MS) end
  return starts
end

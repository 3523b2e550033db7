-- The thieves of a lock, in a sorted set beside it. A thief that is silent for a second loses its
-- place in the wait queue, and must not stop a newer thief when it comes back. So this set
-- remembers when each thief first came, as its ticket, and which ticket has last had its turn:
--
--   member                         score
--   Zk3v-9Qa_x1B0s1f.mjl8x2k0      798220654123456    the arrival of the thief's first entry
--   pQ7m_c2Rr-a90s5.mjl8x3b7       798220655000000
--   <served                        798220655000000    thieves with a lower ticket are overtaken
--
-- The set only keeps the order. If it is lost or foreign, or Redis is full, each thief counts as
-- new.
--
-- @include digits is-error server-ms protocol/entry protocol/token
local SERVED = '<served'

-- For this long, a ticket is remembered.
local THIEVES_TTL_MS = 60000

local function isOurThieves(thieves)
  local members = redis.pcall('ZRANGE', thieves, '0', '0')
  if members.err then return false end
  return not members[1] or members[1] == SERVED or beginsWithToken(members[1])
end

-- Returns the ticket of a thief, or of SERVED; nil if there is none.
local function ticketOf(thieves, member)
  local score = redis.pcall('ZSCORE', thieves, member)
  return not isError(score) and tonumber(score or '') or nil
end

local function raiseTicket(thieves, member, ticket)
  if not isOurThieves(thieves) then return end
  local oldest = thiefArrivalAt(serverUs() - THIEVES_TTL_MS * 1000)
  redis.call('ZREMRANGEBYSCORE', thieves, '-inf', oldest)
  redis.pcall('ZADD', thieves, 'GT', digits(ticket), member)
  redis.call('PEXPIRE', thieves, THIEVES_TTL_MS)
end

-- Returns the ticket of a thief, or nil if the thief is overtaken. A new thief gets `arrival`.
local function takeTicket(thieves, thief, arrival)
  local ticket, served = ticketOf(thieves, thief), ticketOf(thieves, SERVED) or 0
  if ticket then return ticket >= served and ticket or nil end
  -- A new thief is never overtaken, even if the server's clock was set back.
  ticket = math.max(arrival, served)
  raiseTicket(thieves, thief, ticket)
  return ticket
end

-- Notes that it is the turn of a ticket, which overtakes all thieves with a lower one.
local function serveTicket(thieves, ticket) raiseTicket(thieves, SERVED, ticket) end

local function ticketOfNow() return tonumber(thiefArrivalAt(serverUs())) end

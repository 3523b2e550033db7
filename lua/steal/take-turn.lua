-- Note that a thief has got a lock, and tell it where it stands among the other thieves. This
-- changes no lock.
--
-- KEYS[1]  the wait queue of the lock
-- KEYS[2]  its thieves
-- ARGV[1]  the token with which the thief has waited
-- Returns  {DONE}; {WANTED} if the next thief waits already; or {STOLEN} if a newer thief has had
--          its turn
--
-- @include steal/thieves protocol/replies queue/first-thief
local queue, thieves, thief = KEYS[1], KEYS[2], ARGV[1]

local nextThief, nextArrival = firstThief(queue, thief)
local justAhead = nextThief and nextArrival - 1 or ticketOfNow()
local ticket = takeTicket(thieves, thief, justAhead)
if not ticket then return {STOLEN} end

-- A thief that has kept its place is never overtaken, even if it has the lower ticket: independent
-- nodes can disagree on the order of thieves that came together.
local served = math.min(ticket, justAhead)
serveTicket(thieves, served)

local isWanted = nextThief and (scoreOf(thieves, nextThief) or nextArrival) >= served
return {isWanted and WANTED or DONE}

-- Ask the holders of a lock to stop for a thief, and force out those whose grace period is over.
-- This does nothing unless the thief has a place in the wait queue, so a late copy harms nobody.
--
-- KEYS[1]  the lock
-- KEYS[2]  its wait queue
-- KEYS[3]  its readers
-- KEYS[4]  its fencing counter
-- KEYS[5]  its thieves
-- ARGV[1]  the token of the thief in the wait queue
-- ARGV[2]  graceMs: for how long thieves ask a holder before it is forced out; "" for no limit
-- Returns  {DONE, the milliseconds until the next grace period ends}, or {DONE} if none will;
--          {STOLEN} if a newer thief has had its turn; or {NOT_OWNED} if the thief has no place
--
-- @include force-out server-ms steal/thieves protocol/entry protocol/notification protocol/replies
local lock, queue, readers, counter, thieves = KEYS[1], KEYS[2], KEYS[3], KEYS[4], KEYS[5]
local thief, graceMs = ARGV[1], tonumber(ARGV[2]) or math.huge

local entry = redis.pcall('HGET', queue, thief)
if type(entry) ~= 'string' or expiryIn(entry) <= serverMs() then return {NOT_OWNED} end
local ticket = takeTicket(thieves, thief, tonumber(arrivalIn(entry)))
if not ticket then return {STOLEN} end

local owner = redis.call('GET', lock)
local holders, overdue, soonestMs = holdersOf(readers, owner), {}, math.huge
for i, graceStart in ipairs(noteAsked(thieves, holders, ticket)) do
  local leftMs = graceMs - (ticketOfNow() - graceStart) / 1000
  if leftMs <= 0 then
    overdue[#overdue + 1] = holders[i]
  else
    soonestMs = math.min(soonestMs, leftMs)
    if isOfHoldfast(owner) then notifyStop(holders[i]) end
  end
end

if #overdue > 0 then forceOut(lock, queue, readers, counter, owner, overdue) end
for _, holder in ipairs(overdue) do notifyStolen(holder) end
return {DONE, soonestMs < math.huge and math.ceil(soonestMs) or nil}

-- Ask the holders of a lock to stop for a thief, or force them out if their grace period is over.
-- This does nothing unless the thief has a place in the wait queue, so a late copy harms nobody.
--
-- KEYS[1]     the lock
-- KEYS[2]     its wait queue
-- KEYS[3]     its readers
-- KEYS[4]     its fencing counter
-- KEYS[5]     its thieves
-- ARGV[1]     the token of the thief in the wait queue
-- ARGV[2..n]  the owners whose grace period is over, written as this script has returned them
-- Returns     {DONE, owner} if the owner was asked; {DONE} if there is none to ask any more;
--             {STOLEN} if a newer thief has had its turn; or {NOT_OWNED} if the thief has no place
--
-- @include force-out printable server-ms steal/thieves
-- @include protocol/entry protocol/notification protocol/replies
local lock, queue, readers, counter, thieves = KEYS[1], KEYS[2], KEYS[3], KEYS[4], KEYS[5]
local thief = ARGV[1]

local function isOverdue(owner)
  for i = 2, #ARGV do
    if ARGV[i] == printable(owner) then return true end
  end
  return false
end

local entry = redis.pcall('HGET', queue, thief)
if type(entry) ~= 'string' or expiryIn(entry) <= serverMs() then return {NOT_OWNED} end
if not takeTicket(thieves, thief, tonumber(arrivalIn(entry))) then return {STOLEN} end

local owner = redis.call('GET', lock)
if not owner then return {DONE} end

local holders = holdersOf(readers, owner)
if isOverdue(owner) then
  forceOut(lock, queue, readers, counter, owner, holders)
  for _, holder in ipairs(holders) do notifyStolen(holder) end
  return {DONE}
end

if isOfHoldfast(owner) then
  for _, holder in ipairs(holders) do notifyStop(holder) end
end
return {DONE, printable(owner)}

-- @include protocol/token fence/next-fence

-- Whether a holder may put its lock back on a master where the lock has the value `owner`, or is
-- free. `lastCount` is the highest value of the fencing counter that the holder has seen.
--
--   counter    lock is free                  lock has another holder
--   lower      the data is old: yes          an earlier holder whose release was lost: yes
--   the same   the key has expired: yes      no
--   higher     somebody has had it: no       a later holder: no
--
-- Old data has the counter of its holder, so a holder without a counter is never replaced. Nor is
-- the lock of another program, which does not count.
local function mayReclaim(owner, counter, lastCount)
  local count = readCounter(counter) or math.huge
  if not owner then return count <= tonumber(lastCount) end
  return isOfHoldfast(owner) and count > 0 and count < tonumber(lastCount)
end

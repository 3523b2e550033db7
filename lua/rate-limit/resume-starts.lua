-- End the pause of a rate limit, and forget the calls of one window or of all.
--
-- KEYS[1]  the hash of include/rate-limit/stored-rate.lua
-- KEYS[2]  the receipt of this request
-- ARGV[1]  whose calls to forget: a windowMs, 'all' or 'none'
-- Returns  an empty list
-- @include rate-limit/reservations rate-limit/receipt
local key, forgotten = KEYS[1], ARGV[1]

-- Forgets the calls that have started. Reservations stay counted, because their processes will
-- return them, and would take the cost from other calls then.
local function forgetCalls(rate)
  -- The first version stored no reservations, so they can only be told by their time. It counted a
  -- call that had just started up to 2 % of the window ahead.
  local startedUntil = rate.now + 2000 + rate.windowMs / 50
  for group, latest in ipairs(rate.latest) do
    if latest <= startedUntil then rate.costs[group] = 0 end
  end

  for _, each in ipairs((readReservations(key, rate))) do
    local isCounted = each.kind == 'left' or each.kind == 'first' and each.isWaiting
    if isCounted and each.latest <= startedUntil then countCalls(rate, each.latest, each.cost) end
  end
end

-- A second execution would undo the calls and pauses since the first one, also if the hash did not
-- exist then.
if not takeReceipt(KEYS[2], RECEIPT_TTL_MS) then return {} end
if not readEpochAnd(key) then return {} end
storeGuessedWindow(key)

local windows = {}
if forgotten == 'all' then
  windows = windowsOf(key)
elseif forgotten ~= 'none' then
  windows = {forgotten}
end
for _, window in ipairs(windows) do
  local rate = readRate(key, window)
  forgetCalls(rate)
  writeReset(key, rate, forgotten == 'all')
end
endPause(key)
return {}

-- Replace the estimated cost of a call by its real cost.
--
-- KEYS[1]  the hash of include/rate-limit/stored-rate.lua
-- KEYS[2]  the receipt of this request
-- ARGV[1..7]  windowMs and limit; the generation, the latest start and the estimate with which the
--          call was counted; its real cost; until when this request is valid
-- Returns  {now, epoch, resetAfterMs}, also if the request has been executed before
--          {now} if the request is no longer valid, and has changed nothing
-- @include rate-limit/reservations rate-limit/receipt
local key = KEYS[1]
local window, limit, generation, latestStart, estimate, realCost, validUntil = unpack(ARGV)

local rate = readRate(key, window, tonumber(limit))
local validMs, extraCost = validUntil - rate.now, realCost - estimate
if validMs <= 0 then return {rate.now} end

local function bookExtraCost()
  -- The estimate was booked at the call's latest start, which may still be ahead. The extra cost
  -- must not be booked earlier, or it would leave the window before the estimate does. It could
  -- also be lost: when an external API has reported its own count at `api.saidAt`, we assume that
  -- the count includes all costs that were booked up to that time.
  --
  -- `estimateAt` is capped at one window from now, because only a wrong clock gives a later time.
  local estimateAt = math.min(tonumber(latestStart), rate.now + rate.windowMs)
  -- `now` is rounded down, so a cost that is booked at `now` would leave the window too early.
  local at = math.max(rate.now + 1, estimateAt)
  -- Far above the limit, groups of the usual size would grow in number with every call.
  countCalls(rate, at, extraCost, usedOf(rate) > 2 * rate.limit)
  -- The reservations have assumed the estimate.
  rate.pauses = rate.pauses + 1
end

if takeReceipt(KEYS[2], validMs) then
  if extraCost > 0 then
    bookExtraCost()
  elseif tonumber(generation) == rate.generation then
    returnCalls(rate, tonumber(latestStart), -extraCost)
    moveUp(key, rate)
  end
  writeRate(key, rate)
end
return {rate.now, rate.epoch, resetAfterMsOf(rate)}

-- @include protocol/entry protocol/queue-index queue/first-waiters

-- Returns the token and the arrival of the first waiting thief other than `ownToken`.
local function firstThief(queue, ownToken)
  for _, waiter in ipairs(firstWaiters(queue, IN_LINE, 2)) do
    if not waitsAsThief(waiter.token) then return nil end
    if waiter.token ~= ownToken then return waiter.token, tonumber(arrivalIn(waiter.entry)) end
  end
end

-- @include fence/next-fence

-- Raises a fencing counter to `fence`. A counter that is as high already stays as it is.
-- Returns false if the key is foreign.
local function raiseCounter(counter, fence, ttlMs)
  local current = readCounter(counter)
  if current and current < tonumber(fence) then redis.call('SET', counter, fence, 'PX', ttlMs) end
  return current ~= nil
end

-- The server's clock is read once, so that all steps of a script agree on what has expired.
local clockMs, clockUs

-- Returns the time of the server in milliseconds.
local function serverMs()
  if not clockMs then
    local time = redis.call('TIME')
    clockUs = time[1] * 1000000 + time[2]
    clockMs = (clockUs - clockUs % 1000) / 1000
  end
  return clockMs
end

-- Returns the time of the server in microseconds.
local function serverUs()
  serverMs()
  return clockUs
end

-- How calls count in one window of a rate limit. These functions work on the table that `readRate`
-- returns, and send no commands.
--
-- The promise: the calls that start in any stretch of `windowMs` cost at most `limit` together.
--
-- Redis cannot know when exactly a process lets a call start. So each call gets a span from its
-- start time to its "latest start", a tolerance later, and counts until one window after the latest
-- start. With a limit of 2, a window of 1000 and a tolerance of 20:
--
--   call  asks at  starts at  latest start  counts until
--   A     5000     5000       5020          6020
--   B     5400     5400       5420          6420
--   C     5500     6020       6040          7040          C has to wait until A no longer counts
--
-- Calls that are close in time are stored as one group with the latest start of its last call, so
-- that a window has fewer than about 100 groups however large the limit is. A group only ever makes
-- calls count longer, which is safe, and by less than GROUP_SHARE of the window.

-- A group grows to a 32nd of the limit, and spans at most a 32nd of the window.
local GROUP_SHARE = 0.03125

-- Returns what an API has counted, plus the calls that have started since. 0 if that is over.
local function usedByApi(rate)
  local api = rate.api
  if not api or api.holdsUntil <= rate.now then return 0 end

  -- What the API says is left is the same for all processes, also for those with a higher limit.
  local used = api.counted + math.max(0, rate.limit - api.limit)
  for group, cost in ipairs(rate.costs) do
    if rate.latest[group] > api.saidAt then used = used + cost end
  end
  return used
end

-- Returns how much of the limit is used, including reservations. It can be more than the limit.
local function usedOf(rate)
  local used, costs = 0, rate.costs
  for group = 1, #costs do used = used + costs[group] end
  return math.max(used, usedByApi(rate))
end

-- Returns how much may start now.
local function remainingOf(rate)
  if rate.pausedUntil > rate.now then return 0 end
  return math.max(0, rate.limit - usedOf(rate))
end

-- Returns after how many milliseconds the whole limit is available again.
local function resetAfterMsOf(rate)
  local resetAt = math.max(rate.now, rate.pausedUntil, rate.api and rate.api.holdsUntil or 0)
  for group = #rate.costs, 1, -1 do
    if rate.costs[group] > 0 then
      return math.max(resetAt, rate.latest[group] + rate.windowMs) - rate.now
    end
  end
  return resetAt - rate.now
end

-- Returns how long a call has to wait until it fits in behind all calls that count.
local function waitMsOf(rate, cost)
  local start = math.max(rate.now, rate.pausedUntil)
  if rate.api and rate.api.holdsUntil > start and usedByApi(rate) + cost > rate.limit then
    start = rate.api.holdsUntil
  end

  local sum = cost
  for group = #rate.latest, 1, -1 do
    sum = sum + rate.costs[group]
    if sum > rate.limit then
      return math.max(start, rate.latest[group] + rate.windowMs) - rate.now
    end
  end
  return start - rate.now
end

-- Returns the tolerance for a call that is counted from now on. A latest start up to `api.saidAt`
-- would mean that the API has counted the call already, so the tolerance reaches beyond that time.
local function toleranceMsOf(rate, wantedMs)
  return math.max(wantedMs, rate.api and rate.api.saidAt + 1 - rate.now or 0)
end

-- Whether calls with `latestStart` may join an earlier group, so that it costs `groupCost`.
--
-- Time is cut into fixed slices, and a group stays in its slice. A limit on the gap between calls
-- would not do: each call moves its group on, so steady calls would keep the first one counted.
local function mayJoin(groupStart, latestStart, groupCost, windowMs, limit)
  local sliceMs = GROUP_SHARE * windowMs
  return math.floor(groupStart / sliceMs) == math.floor(latestStart / sliceMs)
    and groupCost <= math.ceil(GROUP_SHARE * limit)
end

-- Adds calls with a latest start. With `isUnbounded`, a group can have any cost.
local function countCalls(rate, latestStart, cost, isUnbounded)
  local latest, costs, group = rate.latest, rate.costs, #rate.latest
  while group > 0 and latest[group] > latestStart do group = group - 1 end

  -- Calls that an API has counted stay apart from later ones.
  local saidAt = rate.api and rate.api.saidAt or 0
  local limit = isUnbounded and math.huge or rate.limit
  local joinsGroup = group > 0
    and mayJoin(latest[group], latestStart, costs[group] + cost, rate.windowMs, limit)
    and (latest[group] > saidAt) == (latestStart > saidAt)
  if joinsGroup then
    latest[group], costs[group] = latestStart, costs[group] + cost
  else
    table.insert(latest, group + 1, latestStart)
    table.insert(costs, group + 1, cost)
  end
end

-- Removes calls that were counted. `returned` is a list of {latest, cost}, which gets sorted. It
-- takes one pass, because there can be a thousand of them.
local function returnAll(rate, returned)
  table.sort(returned, function(one, other) return one.latest < other.latest end)

  -- The group of a call may have moved on, so a cost is taken from the first groups at or after its
  -- latest start. A call that no longer counts is skipped: those groups belong to other calls.
  local index, cost = 1, 0
  for group, latest in ipairs(rate.latest) do
    while returned[index] and returned[index].latest <= latest do
      if returned[index].latest + rate.windowMs > rate.now then
        cost = cost + returned[index].cost
      end
      index = index + 1
    end
    local part = math.min(cost, rate.costs[group])
    rate.costs[group], cost = rate.costs[group] - part, cost - part
  end
end

local function returnCalls(rate, latestStart, cost)
  returnAll(rate, {{latest = latestStart, cost = cost}})
end

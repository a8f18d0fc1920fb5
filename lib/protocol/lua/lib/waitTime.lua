-- Reads a caller's wait time: how long it has waited so far, in ms, and optionally a space and its ticket. The ticket
-- is the start of the wait in microseconds since some whole second, and is the same for every master. See waitQueue.ts.

-- Returns how long the caller has waited, and its ticket or nil.
local function parseWaitTime(waitTime)
  local space = string.find(waitTime, ' ', 1, true)
  if not space then return tonumber(waitTime) end
  return tonumber(string.sub(waitTime, 1, space - 1)), tonumber(string.sub(waitTime, space + 1))
end

-- The caller's score in a wait queue: when its wait began, in microseconds on this master's clock. Nil if TIME is
-- denied.
local function waitStartMicros(waitTime)
  local time = redis.pcall('time')
  if time.err then return nil end
  local waitedMs, ticket = parseWaitTime(waitTime)
  -- The estimate is late by the time that the request has travelled, which differs from master to master.
  local estimate = time[1] * 1000000 + time[2] - waitedMs * 1000
  if not ticket then return estimate end
  -- Take only the whole seconds from the estimate. A wrong ticket then gains or loses at most half a second,
  -- and a master with a wrong clock moves all tickets alike, which keeps their order.
  return ticket + math.floor((estimate - ticket) / 1000000 + 0.5) * 1000000
end

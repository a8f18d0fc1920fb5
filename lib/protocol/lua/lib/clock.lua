-- The master's clock, in ms since the epoch. It is read at most once, so that all expiries in one script are compared
-- with the same instant.
local cachedNowMs = nil

local function nowMs()
  if not cachedNowMs then
    local time = redis.call('time')
    cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
  end
  return cachedNowMs
end

--[[
  Stores and reads the ages of lists, which are callers that want several keys.

  A list's age counts from when it first joined a wait queue. If the time that it spent behind other calls of its own
  process counted too, a process with a backlog would always have an older list, which would take every turn of the
  lists that are already queued.

  A release removes a waiter from the queue when it reserves the key. The keepalive remains, so a list stores the time
  at which it joined there, in microseconds and with MICROS_LENGTH digits:

    <TTL of the keepalive>.<joined>

  This has the form of a fraction because reserve.lua reads the whole value as a number.
]]
include('keepaliveKey')
include('waitTime')

-- When the caller first joined a wait queue, in microseconds on this master's clock. Nil if TIME is denied.
local function joinTimeMicros(waitTime, localWaitMs)
  local startedMicros = waitStartMicros(waitTime)
  return startedMicros and startedMicros + localWaitMs * 1000
end

local function keepaliveWithAge(queueTtlMs, waitTime, localWaitMs)
  return queueTtlMs .. '.' .. string.format('%.0f', joinTimeMicros(waitTime, localWaitMs))
end

-- When the list with this waiter id first joined a wait queue. Nil if the id is not that of a subscribed list.
local function storedJoinTimeMicros(key, waiterId)
  local keepalive = redis.pcall('get', keepaliveKey(key, waiterId))
  local pointAt = type(keepalive) == 'string' and string.find(keepalive, '.', 1, true)
  if not pointAt or #keepalive ~= pointAt + MICROS_LENGTH then return nil end
  return tonumber(string.sub(keepalive, pointAt + 1))
end

--[[
  Compares the ages of lists, which are callers that want several keys.

  A list's age counts from when it first joined a wait queue. If the time that it spent behind other calls of its own
  process counted too, a process with a backlog would always have an older list, which would take every turn of the
  lists that are already queued.

  A release removes a waiter from the queue when it reserves the key. The keepalive remains, so a list stores the time
  at which it joined there, in microseconds and with MICROS_LENGTH digits:

    <TTL of the keepalive>.<joined>

  This has the form of a fraction because reserve.lua, in every release, reads the whole value as a number.
]]
include('channel')
include('queueKeys')
include('token')
include('waitTime')

-- When the caller first joined a wait queue, in microseconds on this master's clock. Nil if TIME is denied.
local function joinTimeMicros(waitTime, localWaitMs)
  local startedMicros = waitStartMicros(waitTime)
  return startedMicros and startedMicros + localWaitMs * 1000
end

local function keepaliveWithAge(queueTtlMs, waitTime, localWaitMs)
  return queueTtlMs .. '.' .. string.format('%.0f', joinTimeMicros(waitTime, localWaitMs))
end

-- Whether a key's value is a reservation for a list that is younger than the caller. Application data may begin like a
-- reservation, but it names no waiter with such a keepalive.
local function isReservedForYoungerList(key, value, waiterId, waitTime, localWaitMs)
  if not isReservation(value) then return false end
  local rivalId = string.sub(value, #RESERVED_PREFIX + 1)
  local keepalive = redis.pcall('get', keepaliveKey(key, rivalId))
  local pointAt = type(keepalive) == 'string' and string.find(keepalive, '.', 1, true)
  local hasAge = pointAt and #keepalive == pointAt + MICROS_LENGTH
  if not hasAge then return false end
  -- A list that polls stores no age, so it never loses a reservation. If it could take one, it would be favoured.
  if not isSubscribed(waiterId) then return false end
  local joinedMicros = joinTimeMicros(waitTime, localWaitMs)
  if not joinedMicros then return false end
  return tonumber(string.sub(keepalive, pointAt + 1)) > joinedMicros
end

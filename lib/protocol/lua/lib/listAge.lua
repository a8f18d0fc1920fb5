--[[
  Compares the ages of lists, which are callers that want several keys.

  Between two instances, a list's age counts from when it first joined a wait queue. If the time that it spent behind
  other calls of its own instance counted too, an instance with a backlog would always have an older list, and take
  every turn of the others. Within one instance, the age counts from the start of the wait, so its calls keep their
  order.

  A release removes a waiter from the queue when it reserves the key. The keepalive remains, so a list stores both times
  there, in microseconds and with MICROS_LENGTH digits each:

    <TTL of the keepalive>.<started><joined>

  They have the form of a fraction because reserve.lua, in every release, reads the whole value as a number.
]]
include('queueKeys')
include('token')
include('waitTime')

local function keepaliveWithAge(queueTtlMs, startedMicros, localWaitMs)
  local joinedMicros = startedMicros + localWaitMs * 1000
  return queueTtlMs .. '.' .. string.format('%.0f', startedMicros) .. string.format('%.0f', joinedMicros)
end

-- Whether a key's value is a reservation for a list that is younger than the caller. Application data may begin like a
-- reservation, but it names no waiter with such a keepalive.
local function isReservedForYoungerList(key, value, waiterId, waitTime, localWaitMs)
  if not isReservation(value) then return false end
  local rivalId = string.sub(value, #RESERVED_PREFIX + 1)
  local keepalive = redis.pcall('get', keepaliveKey(key, rivalId))
  local pointAt = type(keepalive) == 'string' and string.find(keepalive, '.', 1, true)
  local hasAge = pointAt and #keepalive == pointAt + 2 * MICROS_LENGTH
  if not hasAge then return false end
  local startedMicros = waitStartMicros(waitTime)
  if not startedMicros then return false end

  if string.sub(rivalId, 1, INSTANCE_ID_LENGTH) == string.sub(waiterId, 1, INSTANCE_ID_LENGTH) then
    return tonumber(string.sub(keepalive, pointAt + 1, pointAt + MICROS_LENGTH)) > startedMicros
  end
  return tonumber(string.sub(keepalive, pointAt + MICROS_LENGTH + 1)) > startedMicros + localWaitMs * 1000
end

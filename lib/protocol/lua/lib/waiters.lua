-- What a script can tell about another waiter. waitQueue.ts describes the layout of a waiter id.
include('queueKeys')
include('channel')

local function isReaderWaiter(waiterId)
  return string.sub(waiterId, INSTANCE_ID_LENGTH + 1, INSTANCE_ID_LENGTH + 1) == READER_WAITER
end

-- A semaphore shares its queue with a lock of the same name, although their waiters want different keys.
local function isPermitWaiter(waiterId)
  return string.sub(waiterId, INSTANCE_ID_LENGTH + 1, INSTANCE_ID_LENGTH + 1) == PERMIT_WAITER
end

local function isWriterWaiter(waiterId)
  return not isReaderWaiter(waiterId) and not isPermitWaiter(waiterId)
end

-- For how many more ms a waiter counts as alive without another attempt. The result is not positive if the waiter is
-- unresponsive. Such a waiter, for example a suspended process, must not hold up those behind it.
local function waiterAliveMs(key, waiterId, callerWaitTime)
  -- A waiter without the prefix sends no keepalives. Trust it until the caller has waited too long.
  if string.sub(waiterId, 1, 1) ~= KEEPALIVE_PREFIX then
    include('waitTime')
    local callerWaitedMs = parseWaitTime(callerWaitTime or '0')
    return isSubscribed(waiterId) and LEGACY_WAITER_GRACE_MS - callerWaitedMs or 0
  end
  -- A waiter that polls has an empty keepalive. Any other waiter has gone if its subscription has.
  local keepalive = redis.pcall('get', keepaliveKey(key, waiterId))
  local isAlive = keepalive == '' or keepalive and isSubscribed(waiterId)
  return isAlive and redis.pcall('pttl', keepaliveKey(key, waiterId)) or 0
end

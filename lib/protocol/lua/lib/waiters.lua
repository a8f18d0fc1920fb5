-- What a script can tell about another waiter. waitQueue.ts describes the layout of a waiter id.
include('keepaliveKey')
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
local function waiterAliveMs(key, waiterId)
  -- A waiter that polls has an empty keepalive. Any other waiter has gone if its subscription has.
  local keepalive = redis.pcall('get', keepaliveKey(key, waiterId))
  local isAlive = keepalive == '' or keepalive and isSubscribed(waiterId)
  return isAlive and redis.pcall('pttl', keepaliveKey(key, waiterId)) or 0
end

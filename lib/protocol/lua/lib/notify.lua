-- Tells a waiter that it should retry.
include('channel')

-- The message is "<prefix><waiter id without the instance id>:<key>". Returns true if the waiter received it, false if
-- the waiter has gone, and nil if PUBLISH is denied.
local function notify(waiterId, key, prefix)
  if not isSubscribed(waiterId) then return false end
  local message = prefix .. string.sub(waiterId, INSTANCE_ID_LENGTH + 1) .. ':' .. key
  local receivers = redis.pcall('publish', channelName(waiterId), message)
  if type(receivers) == 'table' then return nil end
  return receivers > 0
end

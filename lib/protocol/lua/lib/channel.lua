-- The pub/sub channels on which waiters are notified.

-- Each lock instance subscribes to one channel. A waiter id begins with the instance id.
local function channelName(waiterId)
  return CHANNEL_PREFIX .. string.sub(waiterId, 1, INSTANCE_ID_LENGTH)
end

-- PUBSUB NUMSUB ignores pattern subscribers, which could be any monitoring tool. If it is denied, assume the best.
local function isSubscribed(waiterId)
  local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
  return reply.err ~= nil or reply[2] > 0
end

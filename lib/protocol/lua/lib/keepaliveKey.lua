-- The keepalive: a key that each attempt writes, and that expires if the waiter stops retrying. Its value is its
-- own TTL, or empty if the waiter is not subscribed. listAge.lua adds to that value.
include('queueKeys')

local function keepaliveKey(key, waiterId)
  return queueKey(key) .. ' ' .. waiterId
end

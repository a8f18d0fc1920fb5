-- Reads a key that the caller wants to lock. Returns its value, or false if it is free. If the key cannot be read, the
-- second result is the reply with which the script should end.
local function readLockKey(key)
  local value = redis.pcall('get', key)
  if type(value) ~= 'table' then return value end
  if not string.find(value.err, 'WRONGTYPE', 1, true) then return false, value end
  return false, { 'foreign', key, redis.call('type', key).ok }
end

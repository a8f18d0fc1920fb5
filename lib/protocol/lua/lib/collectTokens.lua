-- Lists the live tokens of a key that may or may not be a lock.
include('tokenList')

-- Appends the key, the token and its remaining time in ms (-1 for no expiry) to `found`, for each live token. Returns
-- an error reply if the key cannot be read, and otherwise nil.
local function collectTokens(key, found)
  -- An application's value may be huge, so read only enough to rule out a lock.
  local head = redis.pcall('getrange', key, 0, SECRET_LENGTH)
  if type(head) == 'table' then
    -- A key of another type is not a lock. An unreadable key may be one, and a recovery must not skip it.
    return not string.find(head.err, 'WRONGTYPE', 1, true) and head or nil
  end
  if not startsLikeToken(head) then return nil end

  local function add(token, remainingMs)
    if remainingMs == 0 or remainingMs < -1 then return end
    table.insert(found, key)
    table.insert(found, token)
    table.insert(found, remainingMs)
  end
  local value = redis.call('get', key)
  if isToken(value) then
    add(value, redis.call('pttl', key))
  elseif isTokenList(value) then
    forEachToken(value, function(token, expiryMs) add(token, math.max(0, expiryMs - nowMs())) end)
  end
  return nil
end

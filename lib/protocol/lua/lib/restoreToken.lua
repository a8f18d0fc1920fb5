-- Adds the token of a held lock to a key that may lack it. A reservation is replaced, and other tokens are kept.
include('writeHolders')

-- Returns whether the key can take the token. The second result is `others` (see tokenList.lua), unless it is free.
local function readHolders(key, token)
  local others = isReaderToken(token) and othersInIndex(key, { token })
  if not others then
    local value = redis.pcall('get', key)
    if type(value) == 'table' then return false end
    if not value or isReservation(value) then return true end

    local keyTtlMs = redis.call('pttl', key)
    local list = isToken(value) and listEntry(value, nowMs() + keyTtlMs) or value
    -- A key that never expires, or the value of another library, must stay as it is.
    if keyTtlMs < 0 or not isTokenList(list) then return false end
    others = othersInList(list, { token })
    others.areReaders = others.areReaders and isReaderToken(token)
  end
  return others.count < MAX_READERS, others
end

-- `ttlText` is the TTL in ms, as the client has sent it.
local function restoreToken(key, others, token, ttlText)
  if not others then return redis.call('set', key, token, 'PX', ttlText) end
  -- The expiry is never brought forward: the request may have been delayed, and the lock extended since.
  return writeHolders(key, others, token, math.max(nowMs() + tonumber(ttlText), others.ownExpiryMs or 0))
end

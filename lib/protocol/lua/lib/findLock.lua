-- Looks for the caller's lock on a key, whichever way the key stores its holders.
include('clock')
include('tokenKind')

-- `ourTokens` is the current token, followed by any previous tokens of an adopted lock. Returns one of these states:
--   own        the value of the key is exactly the current token
--   sole       the caller is the only holder, but by a previous token or in a list whose other entries have expired
--   shared     the caller is one of several readers
--   unclear    a recovery or a repair has left the token next to other live tokens, not all of them readers. Any of
--              them may be the one that has a quorum, so this master cannot confirm the lock.
--   gone       the key does not have the lock
-- For `shared` and `unclear`, the second result is `others` (see tokenList.lua).
local function findLock(key, ourTokens)
  local others = nil
  if isReaderToken(ourTokens[1]) then
    include('readerIndex')
    others = othersInIndex(key, ourTokens)
  end

  if not others then
    local value = redis.pcall('get', key)
    if value == ourTokens[1] then return 'own' end
    if type(value) == 'table' then
      if string.find(value.err, 'WRONGTYPE', 1, true) then return 'gone' end
      -- Any other error says nothing about the lock. Repeating the command raises that error.
      value = redis.call('get', key)
    end
    if not value then return 'gone' end
    for _, token in ipairs(ourTokens) do
      if value == token then return 'sole' end
    end

    include('tokenList')
    if not isTokenList(value) then return 'gone' end
    others = othersInList(value, ourTokens)
  end

  if not others.ownExpiryMs or others.ownExpiryMs <= nowMs() then return 'gone' end
  if others.count == 0 then return 'sole' end
  return others.areReaders and 'shared' or 'unclear', others
end

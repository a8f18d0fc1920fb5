-- Removes the caller's lock from a key, and leaves the tokens of other holders.
include('tokenKind')

-- Returns whether the key had the lock, and whether the key was deleted. Raises an error if the master rejects the
-- write, because the client must not take that for a release.
local function removeToken(key, ourTokens)
  -- Usually the value is just the caller's token, and the functions below need not be created. A reader's key is not
  -- read here, because it may hold a long list.
  if not isReaderToken(ourTokens[1]) and redis.pcall('get', key) == ourTokens[1] then
    return true, redis.call('del', key) == 1
  end

  include('findLock')
  local state, others = findLock(key, ourTokens)
  if state == 'gone' then return false, false end

  if not others then
    redis.call('del', key)
    if isReaderToken(ourTokens[1]) then
      include('readerIndex')
      deleteIndex(key)
    end
    return true, true
  end

  include('writeHolders')
  rewriteHolders(key, others)
  return true, false
end

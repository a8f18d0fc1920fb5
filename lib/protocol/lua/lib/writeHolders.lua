-- Writes the holders of a key in the form that suits their number: one token, a list, or a list with an index.
include('readerIndex')

-- Stores `others` (see tokenList.lua), plus `token` until `expiryMs` if a token is given. Raises an error if the master
-- rejects the write.
local function writeHolders(key, others, token, expiryMs)
  local remainingMs = math.max(others.lastExpiryMs, expiryMs or 0) - nowMs()
  if remainingMs <= 0 then return redis.call('del', key) end
  local ttlMs = string.format('%.0f', remainingMs)

  if others.offsets then
    if redis.pcall('pexpire', key, ttlMs) == 1 then return updateIndexedList(key, others, token, expiryMs, ttlMs) end
    -- SETRANGE does not set a TTL. If PEXPIRE is denied, only rewriting the whole list can.
    others = othersInList(redis.call('get', key), others.ourTokens)
  end

  local value = others.text
  if token then value = value .. (value == '' and '' or ',') .. listEntry(token, expiryMs) end
  -- A single token is stored without its expiry, which is that of the key.
  if not string.find(value, ',', 1, true) then value = string.sub(value, 1, string.find(value, '@', 1, true) - 1) end

  if #value >= MIN_INDEXED_LIST_LENGTH and others.areReaders and mayBuildIndex(key) then
    return writeIndexedList(key, value, ttlMs)
  end
  return redis.call('set', key, value, 'PX', ttlMs)
end

-- The same for removing or shortening a holder. That needs no more memory, so it must work on a full master too.
local function rewriteHolders(key, others, token, expiryMs)
  if pcall(writeHolders, key, others, token, expiryMs) then return end
  -- A master that has reached maxmemory rejects SET only if the script has not written yet. This PEXPIRE changes
  -- nothing, but counts as a write. It is not sent first, because the ACL user may lack the permission.
  redis.pcall('pexpire', key, string.format('%.0f', math.max(1, redis.call('pttl', key))))
  writeHolders(key, others, token, expiryMs)
end

-- Removes a lock that another process may believe it holds, and leaves a revocation for as long as it may believe that.
include('removeToken')
include('writeRecord')

-- Returns the results of `removeToken`. The revocation lasts for at least `minMs`. If that is 0, it is written only if
-- the key had the lock.
local function removeAndRevoke(key, ourTokens, minMs)
  local shortening = recordKey(key, SHORTENING_INFIX, ourTokens[1])
  local ttlMs = math.max(minMs, remainingMsOf(key), remainingMsOf(shortening))
  local wasRemoved, wasDeleted = removeToken(key, ourTokens)
  -- This follows the deletion, because a master that has reached maxmemory accepts SET only after another write.
  if wasRemoved or minMs > 0 then
    for _, token in ipairs(ourTokens) do writeRecord(key, REVOCATION_INFIX, token, ttlMs) end
  end
  return wasRemoved, wasDeleted
end

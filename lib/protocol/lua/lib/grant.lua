-- Grants an exclusive lock on keys that the script has found to be available, and returns the reply for the client.
-- `isOurs` means that the keys already have this token. `fencingToken` and `waiterId` are optional.
local function grant(keys, token, ttlMs, isOurs, fencingToken, waiterId)
  local reply, failure = #keys, nil
  for i = 1, #keys do
    if isOurs then
      -- A master that has reached maxmemory rejects SET, but accepts PEXPIRE. If that fails too, the key keeps its
      -- earlier expiry, which is enough: a retry after a split vote counts its validity from before its first round.
      -- The expiry is never brought forward: this may be a delayed first try, whose lock has since been extended.
      local remainingMs = redis.pcall('pttl', keys[i])
      if type(remainingMs) ~= 'number' or remainingMs < tonumber(ttlMs) then redis.pcall('pexpire', keys[i], ttlMs) end
    elseif not failure then
      local result = redis.pcall('set', keys[i], token, 'PX', ttlMs)
      failure = result.err and result
    end
  end

  if not failure and fencingToken and fencingToken ~= '' then
    include('fencing')
    include('errorReply')
    local succeeded, result = pcall(proposeFencingToken, fencingToken, #keys)
    if succeeded then reply = result else failure = errorReply(result) end
  end

  if failure then
    -- Redis does not roll back a failed script. The caller will see an error, so the keys that this script has written
    -- must not stay locked. Keys that already had the token stay, because a valid lease may rely on them.
    for _, key in ipairs(keys) do
      if not isOurs and redis.pcall('get', key) == token then redis.pcall('del', key) end
    end
    return failure
  end

  if waiterId then
    include('dequeue')
    for _, key in ipairs(keys) do dequeue(key, waiterId) end
  end
  return reply
end

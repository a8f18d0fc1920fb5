--[[
  Says what has become of locks that the caller believes it holds. The master need not be admitted, because the replies
  only keep a holder from writing its lock back, or make it verify its lease.

  A master that has lost data may have a token of an earlier holder, as from an old snapshot. So another token ends a
  lock only if it was not acquired before that lock. Tokens have their time in whole seconds, on their holder's clock.

  KEYS      lock keys
  ARGV      the caller's token for each key

  Reply, with one element for each key:
    'held'       the key has the token
    'missing'    it lacks the token, which the master may have lost or never had
    'ended'      the lock was released by force, or the key has a later holder or other data

  docs/internals/protocol.md defines the terms. lib/protocol/README.md explains `include` and the upper-case constants.
]]
include('findLock')
include('revocations')
include('tokenList')

local function timestampOf(token)
  return string.sub(token, #token - TIMESTAMP_LENGTH + 1)
end

local function succeeds(other, token)
  if isReaderToken(other) and isReaderToken(token) then return false end
  return timestampOf(other) >= timestampOf(token)
end

local function isTakenOver(key, token)
  local value = redis.pcall('get', key)
  if type(value) == 'table' then return true end
  if not value or isReservation(value) then return false end
  if isToken(value) then return succeeds(value, token) end
  if not isTokenList(value) then return true end

  local hasSuccessor = false
  forEachToken(value, function(other, expiryMs)
    if expiryMs > nowMs() and succeeds(other, token) then hasSuccessor = true end
  end)
  return hasSuccessor
end

local function stateOf(key, token)
  if isRevoked(key, token) then return 'ended' end
  if findLock(key, { token }) ~= 'gone' then return 'held' end
  return isTakenOver(key, token) and 'ended' or 'missing'
end

local states = {}
for i, key in ipairs(KEYS) do states[i] = stateOf(key, ARGV[i]) end
return states

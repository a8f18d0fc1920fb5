--[[
  Writes a held lock of any kind to a master that lacks it: to all of its keys, or to none.

  The caller's lease was valid when it sent the repair, so no other client can get a quorum, and neither a waiter nor an
  attempt may stand in the way. On a busy key they would do so all the time. A reservation is therefore replaced.
  Another client's token is kept, because this request may have been delayed until that client had acquired the lock.
  The caller's token is added beside it, which refuses further attempts, and remains when that client rolls back.

  KEYS     the lock keys

  ARGV[1]  lock token
  ARGV[2]  TTL in ms
  Last     admission proof

  Replies, with n for the number of keys:
    n                     written
    0                     the lock was released by force, or a key cannot take another token
    { 'not-admitted' }    this master may have lost data; nothing was changed

  docs/internals/protocol.md defines the terms. lib/protocol/README.md explains `include` and the upper-case constants.
]]
include('requireAdmission')
include('revocations')
include('writeHolders')

local token, ttlMs = ARGV[1], tonumber(ARGV[2])

-- Returns whether the key can take the token. The second result is `others` (see lib/tokenList.lua), unless it is free.
local function readHolders(key)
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

local otherHolders = {}
for i, key in ipairs(KEYS) do
  local hasRoom, others = readHolders(key)
  if not hasRoom or isRevoked(key, token) then return 0 end
  otherHolders[i] = others or false
end

for i, key in ipairs(KEYS) do
  local others = otherHolders[i]
  if others then
    -- The expiry is never brought forward: this may be a delayed repair, whose lock has since been extended.
    writeHolders(key, others, token, math.max(nowMs() + ttlMs, others.ownExpiryMs or 0))
  else
    redis.call('set', key, token, 'PX', ARGV[2])
  end
end
return #KEYS

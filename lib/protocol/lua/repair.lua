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
include('restoreToken')

local token, ttlText = ARGV[1], ARGV[2]

local otherHolders = {}
for i, key in ipairs(KEYS) do
  local hasRoom, others = readHolders(key, token)
  if not hasRoom or isRevoked(key, token) then return 0 end
  otherHolders[i] = others or false
end

for i, key in ipairs(KEYS) do restoreToken(key, otherHolders[i], token, ttlText) end
return #KEYS

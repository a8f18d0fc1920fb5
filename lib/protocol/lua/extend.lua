--[[
  Gives a lock a new TTL, if every key still has it. Otherwise it changes nothing: an extension never restores a lock.

  A process adopts a lock that another has handed over by extending it with a token of its own. The script then replaces
  the previous token, so that late calls by the previous holder have no effect. There may be several previous tokens,
  because a lock can be handed over repeatedly, and this master may have missed some of those steps.

  This request may have been delayed on a connection that the client has replaced but could not kill. A later extension
  may then have set a longer TTL, on which the lease relies. The client therefore says how much time it expects to find.

  KEYS      the lock keys

  ARGV[1]   lock token
  ARGV[2]   new TTL in ms
  ARGV[3]   '1' if the caller's lease is still valid
  ARGV[4]   '1' to notify the first waiter if the lock now expires sooner
  ARGV[5]   the longest remaining time in ms that the new TTL may replace; empty for any
  ARGV[6]   '1' to record a shortening for another process that may have a lease (see lib/revocations.lua)
  ARGV[7..] previous tokens of the lock
  Last      admission proof

  Replies, with n for the number of keys:
    n                     extended
    { n, error }          extended, but the master rejects SET with this error and would grant no new lock
    0                     the lock is gone
    { 'unclear' }         a recovery or a repair has left several exclusive tokens on a key; not a vote
    { 'not-admitted' }    this master may have lost data; not a vote

  docs/internals/protocol.md defines the terms. lib/protocol/README.md explains `include` and the upper-case constants.
]]
include('admissionProof')

local token, requestedTtlMs, isLeaseValid, shouldNotify = ARGV[1], tonumber(ARGV[2]), ARGV[3], ARGV[4]
local maxReplacedMs, isForeign = tonumber(ARGV[5] or ''), ARGV[6]
local ourTokens = { token }
for i = 7, #ARGV do table.insert(ourTokens, ARGV[i]) end

-- A master that is not admitted may still have the lock, for example after a restart with persistence. While the lease
-- is valid, nobody else can hold the lock, so finding the token is enough. After that, the token may be stale: the
-- master may have forgotten a release and a later grant.
local isMasterAdmitted = proof == '' or redis.call('hget', GUARD_KEY, membershipField) == admission
if not isMasterAdmitted then
  -- If the master is admitted under a different proof, the client must read the guard record first, because the crash
  -- vector may supersede a server whose vote the client would count. A placeholder proof (see guardScripts.ts) has the
  -- field name of the prefix-scoped entry where the admission normally is, so that field is checked too. For a real
  -- proof, this second lookup finds nothing.
  local fields = redis.call('hmget', GUARD_KEY, membershipField, string.sub(admission, 1, MEMBERSHIP_FIELD_LENGTH))
  if (fields[1] or '') ~= '' or (fields[2] or '') ~= '' then
    return { err = OUTDATED_PROOF_ERROR .. ' the master is admitted with another proof' }
  end
  if isLeaseValid ~= '1' then return { NOT_ADMITTED_REPLY } end
end

include('findLock')
-- Only a shared key gets an entry in `otherHolders`, so that the usual renewal does not pay for growing a table.
local otherHolders, isHeld, isUnclear = {}, true, false
for i = 1, #KEYS do
  local state, others = findLock(KEYS[i], ourTokens)
  if others then otherHolders[i] = others end
  isHeld = isHeld and state ~= 'gone' and state ~= 'unclear'
  isUnclear = isUnclear or state == 'unclear'
end
if not isHeld then
  -- Only an admitted master can say that a lock is gone. Any other may just have forgotten it.
  if not isMasterAdmitted then return { NOT_ADMITTED_REPLY } end
  return isUnclear and { 'unclear' } or 0
end

-- Writes our token with its new TTL, and keeps the tokens of other readers. Returns an error reply, or nil.
local function writeToken(key, others, ttlMs)
  if not others then
    local result = redis.pcall('set', key, token, 'PX', string.format('%.0f', ttlMs))
    return result.err and result or nil
  end
  include('writeHolders')
  include('errorReply')
  local succeeded, failure = pcall(writeHolders, key, others, token, nowMs() + ttlMs)
  return not succeeded and errorReply(failure) or nil
end

local rejection = nil
for i = 1, #KEYS do
  local key, others = KEYS[i], otherHolders[i]
  local previousTtlMs = redis.call('pttl', key)

  -- Our token gets the requested TTL, unless a later extension has overtaken this request. That cannot have happened
  -- while the key has only a previous token, because every extension writes the current one.
  local remainingMs = others and others.ownExpiryMs - nowMs() or previousTtlMs
  local isOvertaken = maxReplacedMs and remainingMs > maxReplacedMs and findLock(key, { token }) ~= 'gone'
  local ttlMs = isOvertaken and remainingMs or requestedTtlMs

  local failure = writeToken(key, others, ttlMs)
  if failure then
    rejection = rejection or failure
    -- A master that has reached maxmemory rejects SET but accepts PEXPIRE, so its locks need not be lost. A master that
    -- rejects all writes rejects PEXPIRE too. The key must not expire before its other readers do.
    local minTtlMs = others and previousTtlMs or 0
    local prolonged = redis.pcall('pexpire', key, string.format('%.0f', math.max(minTtlMs, ttlMs)))
    if type(prolonged) == 'table' then return rejection end
    -- PEXPIRE is enough only if the value is exactly our token. Otherwise write again, to update our expiry in a list,
    -- or to replace a previous token with which a second process could adopt the lock too. Redis checks maxmemory only
    -- until the first write of a script, so the write succeeds now.
    local secondFailure = (others or redis.pcall('get', key) ~= token) and writeToken(key, others, ttlMs)
    if secondFailure then return secondFailure end
  end

  if isForeign == '1' and remainingMs > ttlMs then
    include('writeRecord')
    writeRecord(key, SHORTENING_INFIX, token, remainingMs)
  end

  -- The first waiter sleeps until the expiry that it was told. Other readers may keep the key for as long as before.
  if shouldNotify == '1' and previousTtlMs > ttlMs and redis.call('pttl', key) < previousTtlMs - 1 then
    include('queueKeys')
    include('notify')
    local firstWaiter = redis.pcall('zrange', queueKey(key), 0, 0)[1]
    if firstWaiter then notify(firstWaiter, key, '') end
  end
end
return rejection and { #KEYS, rejection.err } or #KEYS

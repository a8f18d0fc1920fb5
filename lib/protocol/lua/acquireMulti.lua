--[[
  Acquires an exclusive lock on several keys, on this master: on all of them, or on none.

  KEYS     the lock keys, in the same order for every client

  ARGV[1]  lock token
  ARGV[2]  TTL in ms
  ARGV[3]  proposed fencing token; empty or absent for none
  Only if the caller is willing to wait:
  ARGV[4]  waiter id
  ARGV[5]  the caller's wait time (see lib/waitTime.lua)
  ARGV[6]  how long its queue entry stays valid without another attempt, in ms
  ARGV[7]  '1' if the caller must yield a free key to an earlier waiter
  ARGV[8]  how long to reserve free keys while the caller waits for another key, in ms; 0 for no reservation
  ARGV[9]  the id of a holder that has outlasted such a reservation before; empty for none
  ARGV[10] how much of its wait the caller spent in its own process, in ms (see lib/listAge.lua); absent for none
  Last     admission proof

  Replies, with n for the number of keys:
    n                                                         granted
    { n, 'accepted' }, { n, 'refused', highest }              granted, with the verdict on the fencing token
    { 'taken', ttl, position, holderId, owner, fingerprint }  at least one key is held or reserved
    { 'foreign', key, type }                                  a key holds another Redis type
    { 'not-admitted' }                                        this master may have lost data; not a vote

  A caller queues for only one key, the awaited key. `position`, `holderId` and `owner` refer to that key, as in
  acquireMutex.lua, and so does `ttl` if the caller has a position. Otherwise `ttl` is the time until the last key
  expires, or -1 if one never does. `fingerprint` has one part for each key, separated by commas. The part of a free
  key is empty, and so is that of a key which the caller could take from a younger list.

  docs/internals/protocol.md defines the terms. lib/protocol/README.md explains `include` and the upper-case constants.
]]
include('requireAdmission')
include('readLockKey')

local token, ttlMs, fencingToken, waiterId, waitTime, queueTtlMs, mustYield, reserveMs, slowHolderId = unpack(ARGV)
local localWaitMs = tonumber(ARGV[10] or '0')
local ourReservation = waiterId and RESERVED_PREFIX .. waiterId

-- holders[i] is the value of KEYS[i], or false if that key is free or reserved for the caller.
local holders, freeCount, heldCount, ownCount = {}, 0, 0, 0
for i, key in ipairs(KEYS) do
  local value, failure = readLockKey(key)
  if failure then return failure end
  holders[i] = value ~= ourReservation and value
  if not value then freeCount = freeCount + 1 end
  if holders[i] then heldCount = heldCount + 1 end
  if value == token then ownCount = ownCount + 1 end
end

if freeCount == #KEYS and waiterId then
  include('queueKeys')
  local hasAny = false
  for _, key in ipairs(KEYS) do hasAny = hasAny or hasQueueKeys(key, waiterId) end
  if not hasAny then waiterId = nil end
end

if freeCount == #KEYS and waiterId and mustYield == '1' then
  include('yield')
  for _, key in ipairs(KEYS) do
    if yieldToEarlierWaiter(key, waiterId, waitTime, false) then
      include('enqueue')
      local fingerprints = {}
      for i = 1, #KEYS do fingerprints[i] = YIELDED_FINGERPRINT end
      local position = enqueue(key, waiterId, waitTime, queueTtlMs)
      return { 'taken', RESERVATION_MS, position, '', '', table.concat(fingerprints, ',') }
    end
  end
end

-- A release of A and B may reserve A for one list and B for another, although each needs both. In a backlog, they would
-- keep refusing each other, so a key that is reserved for a younger list does not stop the caller. It takes such a key
-- only together with the whole lock, because the younger list may be able to use it now.
local isTakeable = {}
if heldCount > 0 and waiterId then
  include('listAge')
  -- Within one instance, only a list that has a reservation itself takes another. Otherwise a mere retry of a later
  -- call could take the turn of an earlier one, which counts as younger because it has waited in line first.
  local hasReservation = freeCount + heldCount < #KEYS
  local ourInstance = RESERVED_PREFIX .. string.sub(waiterId, 1, INSTANCE_ID_LENGTH)
  for i, key in ipairs(KEYS) do
    local isRival = holders[i] and (hasReservation or string.sub(holders[i], 1, #ourInstance) ~= ourInstance)
    isTakeable[i] = isRival and isReservedForYoungerList(key, holders[i], waiterId, waitTime, localWaitMs)
    if isTakeable[i] then heldCount = heldCount - 1 end
  end
end

-- The keys already have our token if this is a retry after a split vote. If only some of them have it, the lock was not
-- intact on this master, and the attempt counts as contended.
local isOurs = ownCount == #KEYS
if heldCount == 0 or isOurs then
  include('grant')
  return grant(KEYS, token, ttlMs, isOurs, fencingToken, waiterId)
end

-- Choose the awaited key: the first held key without readers, or else the first held key. A queued writer blocks new
-- readers, which would be for nothing while the caller still lacks another key.
include('describeHolder')
local awaited, owner, willNotify
local remainingMs, neverExpires, fingerprints = 0, false, {}
for i, key in ipairs(KEYS) do
  local holder = holders[i]
  fingerprints[i] = ''
  if holder and not isTakeable[i] then
    local keyTtlMs = redis.call('pttl', key)
    neverExpires = neverExpires or keyTtlMs == -1
    remainingMs = math.max(remainingMs, keyTtlMs)
    -- A key is described in the same way whether or not it is awaited, or the caller would see a change of holder.
    local keyHolderId, keyOwner, fingerprint, keyWillNotify = describeHolder(key, holder)
    fingerprints[i] = fingerprint or keyHolderId
    if not awaited or isReaderToken(holders[awaited]) and not isReaderToken(holder) then
      awaited = i
      owner = keyOwner
      willNotify = keyWillNotify
    end
  end
end

include('failOnReplica')
failOnReplica(KEYS[awaited])
-- Among readers, the first one counts as the holder, so that the caller can recognize a slow reader too.
local isReserved = isReservation(holders[awaited])
local holderId = isReserved and '' or holderIdOf(holders[awaited])

local position = -1
if waiterId then
  include('enqueue')
  include('dequeue')
  include('reserve')
  include('listAge')
  position = enqueue(KEYS[awaited], waiterId, waitTime, queueTtlMs)
  -- The keepalive of a caller that polls must stay empty.
  local keepalive = position >= 0 and keepaliveWithAge(queueTtlMs, waitTime, localWaitMs)
  if keepalive then redis.pcall('set', keepaliveKey(KEYS[awaited], waiterId), keepalive, 'PX', queueTtlMs) end

  -- Without reservations, the caller would starve among clients that each want one of its keys. It reserves only keys
  -- that come before the awaited key, so two callers can never wait for each other's reservations. It reserves nothing
  -- while it waits for a slow holder, because the keys would be idle for all that time.
  local mayReserve = tonumber(reserveMs) > 0 and (isReserved or holderId ~= '' and holderId ~= slowHolderId)
  -- If every list of a backlog reserved keys, most keys would be idle, and the backlog would never end.
  if mayReserve then
    include('waitersAhead')
    mayReserve = not isBehindTwoWaiters(KEYS, isReserved and KEYS[awaited], waiterId, waitTime)
  end
  for i, key in ipairs(KEYS) do
    if not holders[i] then
      if mayReserve and i < awaited then
        redis.pcall('set', key, ourReservation, 'PX', reserveMs)
        if keepalive then redis.pcall('set', keepaliveKey(key, waiterId), keepalive, 'PX', queueTtlMs) end
      elseif cancelReservation(key, waiterId) then
        dequeue(key, waiterId)
        reserveForNextWaiter(key)
      end
    end
  end
end

if neverExpires then remainingMs = -1 end
-- A caller that relies on a notification must try again when the awaited key expires, in order to queue for the next
-- key.
if willNotify and position >= 0 then remainingMs = redis.call('pttl', KEYS[awaited]) end
return { 'taken', remainingMs, willNotify and position or -1, holderId, owner, table.concat(fingerprints, ',') }

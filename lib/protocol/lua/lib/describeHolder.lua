-- Describes the value of a taken key to a client that wanted it, without revealing the secret of a lock token.
include('token')

-- Returns four values:
--   holderId      identifies a single holder, so that clients can resolve split votes; otherwise empty
--   owner         the public part of a single holder's token; otherwise empty
--   fingerprint   nil for a single holder. Otherwise a value that changes when the holders do, so that a waiter can see
--                 progress, or RESERVED_PREFIX for a reservation.
--   willNotify    whether the holder is sure to publish its release. If not, a waiter must poll.
local function describeHolder(key, value)
  if isToken(value) then return holderIdOf(value), publicPartOf(value), nil, true end
  if isReservation(value) then return '', '', RESERVED_PREFIX, true end

  -- What remains is a value written by another library, or a list of tokens ("token@expiry,...").
  local isReadLock = isReaderToken(value)
  if not string.find(value, '@', 1, true) then return holderIdOf(value), '', nil, isReadLock end
  if not isReadLock then return '', '', holderIdOf(value), false end

  include('readerFingerprint')
  return '', '', fingerprintReaders(key, othersInIndex(key, {}) or othersInList(value, {})), true
end

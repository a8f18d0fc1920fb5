--[[
  Releases a lock or rolls back a failed attempt, and reserves each free key for the next waiter in the same step.

  KEYS      the lock keys

  ARGV[1]   lock token
  ARGV[2]   the caller's waiter id; empty or absent to leave its queue entry alone; '-' to notify nobody
  Only to put the caller back into the queue after a failed attempt (otherwise empty or absent):
  ARGV[3]   the caller's wait time (see lib/waitTime.lua)
  ARGV[4]   how long its queue entry stays valid without another attempt, in ms
  ARGV[5]   to revoke the tokens, for how long at least, in ms (see lib/removeAndRevoke.lua); otherwise empty or absent
  ARGV[6..] previous tokens of the lock, which a master still has if it missed an adoption
  Last      admission proof

  If KEYS[1] is the guard record, the command is a group of such calls (see lib/runGroup.lua).

  Replies:
    count                 the number of keys from which a token was removed
    { 'not-admitted' }    this master may have lost data; nothing was changed

  docs/internals/protocol.md defines the terms. lib/protocol/README.md explains `include` and the upper-case constants.
]]
include('requireAdmissionToRelease')

local function release(keys, token, waiterId, waitTime, queueTtlMs, revokeForMs, ...)
  include('removeToken')
  waiterId = waiterId or ''
  local ourTokens = { token, ... }

  if copyDeadline then
    include('tombstones')
    writeTombstones(keys, ourTokens, string.sub(admission, 1, INCARNATION_LENGTH), copyDeadline)
  end

  local remove = removeToken
  if revokeForMs and revokeForMs ~= '' then
    include('removeAndRevoke')
    remove = function(key) return removeAndRevoke(key, ourTokens, tonumber(revokeForMs)) end
  end

  local removedCount, deletedCount = 0, 0
  for i = 1, #keys do
    local key = keys[i]
    local wasRemoved, wasDeleted = remove(key, ourTokens)
    if wasRemoved then removedCount = removedCount + 1 end
    if wasDeleted then deletedCount = deletedCount + 1 end
    -- The token of a mutex is ruled out first, so that its release does not create the functions below.
    if wasRemoved and string.sub(token, KIND_OFFSET + 1, KIND_OFFSET + 1) == SHARED_KIND_PREFIX then
      include('permitCount')
      if (permitCountOf(token) or 0) > MAX_PERMITS_WITHOUT_HINTS then
        include('permitHints')
        hintFreePermit(key)
      end
    end
  end

  -- Skip the queues if this release cannot have left a free key: it removed nothing, or its only key has other holders.
  -- If it removed a token from one of several keys, another of them may be free, so the loop below checks each one.
  -- A release with a waiter id always goes on. This master may have missed the grant, and still have a queue entry or a
  -- reservation for the caller.
  if waiterId == NO_NOTIFY or waiterId == '' and deletedCount == 0 and (removedCount == 0 or #keys == 1) then
    return removedCount
  end

  -- Even without a queue, the caller may have to return to it, or cancel its reservation of a key without its token.
  local shouldRequeue = waitTime and waitTime ~= ''
  local hasOwnWork = waiterId ~= '' and (shouldRequeue or removedCount < #keys)

  include('queueKeys')
  for i = 1, #keys do
    local key = keys[i]
    -- Usually nobody waits, and there is no queue.
    if hasOwnWork or redis.pcall('exists', queueKey(key)) ~= 0 then
      local position = -1
      if shouldRequeue then
        -- The grant dequeued the caller on this master only. If it did not return to its position, the masters would
        -- reserve the key for different waiters again and again. A multi-key caller queues only for a taken key.
        if #keys == 1 then
          include('enqueue')
          position = enqueue(key, waiterId, waitTime, queueTtlMs)
        end
      elseif waiterId ~= '' then
        include('dequeue')
        dequeue(key, waiterId)
      end

      include('reserve')
      local isFree = deletedCount == #keys or cancelReservation(key, waiterId)
      -- If the caller is first in line, a notification would make it spin for as long as it cannot reach a quorum.
      if isFree and position ~= 0 then reserveForNextWaiter(key) end
    end
  end
  return removedCount
end

if KEYS[1] ~= GUARD_KEY then return release(KEYS, unpack(ARGV)) end

include('runGroup')
return runGroup(release)

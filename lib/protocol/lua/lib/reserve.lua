-- A reservation sets a free key aside for one waiter, so that a client with lower latency cannot take it first. The key
-- briefly holds RESERVED_PREFIX and the waiter id in place of a token.
include('keepaliveKey')
include('notify')

-- Reserves a free key for the first waiter that is still subscribed, and notifies it.
--
-- It does not check what the waiter wants. If a semaphore and a mutex have the same name, they share a queue, and the
-- key may be reserved for a waiter that has no use for it. That delays the next holder by at most RESERVATION_MS.
local function reserveForNextWaiter(key)
  for _ = 1, MAX_SKIPPED_WAITERS do
    local waiterId = redis.pcall('zpopmin', queueKey(key))[1]
    if not waiterId then return end

    local delivered = notify(waiterId, key, '')
    if delivered == nil then return end
    if delivered then
      redis.pcall('set', key, RESERVED_PREFIX .. waiterId, 'PX', RESERVATION_MS, 'NX')
      -- That waiter may be stalled. Tell the runner-up to retry when the reservation expires, unless it will anyway.
      local runnerUp = redis.pcall('zrange', queueKey(key), 0, 0)[1]
      local keepaliveTtlMs = runnerUp and tonumber(redis.pcall('get', keepaliveKey(key, runnerUp)) or '')
      if keepaliveTtlMs and keepaliveTtlMs > SHORT_KEEPALIVE_MS then notify(runnerUp, key, RUNNER_UP_PREFIX) end
      return
    end
  end
end

-- Deletes the key if it is reserved for this waiter. Returns whether the key is free afterwards.
local function cancelReservation(key, waiterId)
  local reservation = RESERVED_PREFIX .. waiterId
  -- GETRANGE avoids reading a long list of readers. GET is the fallback if GETRANGE is denied.
  local value = redis.pcall('getrange', key, 0, #reservation)
  if type(value) == 'table' then value = redis.pcall('get', key) or '' end
  if value ~= reservation then return value == '' end
  redis.pcall('del', key)
  return true
end

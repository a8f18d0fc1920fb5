-- How readers and writers take turns in a wait queue.
include('waiters')
include('notify')

-- Finds the first live writer ahead of the caller. Returns for how many more ms it counts as alive, and its waiter id,
-- or only 0 if there is none. If the caller is not in the queue, every writer is ahead of it.
local function findEarlierWriter(key, waiterId)
  -- The writer is usually first, and a thousand readers may be behind it, so read the queue in growing batches.
  local from, batchSize = 0, 4
  while from < MAX_READERS do
    local batch = redis.pcall('zrange', queueKey(key), from, from + batchSize - 1)
    for _, otherId in ipairs(batch) do
      if otherId == waiterId then return 0 end
      local aliveMs = isWriterWaiter(otherId) and waiterAliveMs(key, otherId) or 0
      if aliveMs > 0 then return aliveMs, otherId end
    end
    if #batch < batchSize then return 0 end
    from = from + batchSize
    batchSize = 2 * batchSize
  end
  return 0
end

-- Notifies the readers ahead of the first writer that they can share the key now.
local function notifyWaitingReaders(key)
  for _, waiterId in ipairs(redis.pcall('zrange', queueKey(key), 0, MAX_READERS)) do
    if isWriterWaiter(waiterId) then return end
    if isReaderWaiter(waiterId) then notify(waiterId, key, '') end
  end
end

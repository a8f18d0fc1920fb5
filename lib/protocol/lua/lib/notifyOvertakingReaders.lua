-- Wakes the readers that a writer's queue entry has let pass.
include('readerQueue')

-- Call this after queueing a writer for a key that readers hold. The writers of one process share an entry, which moves
-- back when the oldest of them gives up. The readers that are then first can share the key, but no release will wake
-- them.
local function notifyOvertakingReaders(key)
  -- Usually a writer is first, and the rest of a long queue need not be read.
  local firstWaiter = redis.pcall('zrange', queueKey(key), 0, 0)[1]
  if firstWaiter and not isWriterWaiter(firstWaiter) then notifyWaitingReaders(key) end
end

-- Writes a revocation, or the record of a shortening. revocations.lua explains both.
include('revocations')

local function remainingMsOf(key)
  return tonumber(redis.pcall('pttl', key)) or 0
end

-- An existing record keeps its longer TTL. A release that is repeated finds no lock, and so knows nothing of its TTL.
local function writeRecord(key, infix, token, ttlMs)
  local record = recordKey(key, infix, token)
  if ttlMs > remainingMsOf(record) then redis.pcall('set', record, '', 'PX', string.format('%.0f', ttlMs)) end
end

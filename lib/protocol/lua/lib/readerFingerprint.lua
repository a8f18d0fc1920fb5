-- The holder fingerprint of a read lock: a value that changes when a reader comes or goes, but not when one renews.
include('readerIndex')

-- Returns "<count> <sum of the holder ids>". A renewal reorders the list, which does not affect a sum. An index has no
-- running sum. It stores the id of the newest reader instead, which changes just as well if one reader replaces
-- another.
local function fingerprintReaders(key, others)
  if others.offsets then return others.count .. ' ' .. (redis.pcall('hget', offsetsKey(key), 'name') or '') end

  local sum, commaAt = 0, others.count > 0 and 0
  while commaAt do
    sum = sum + numericHolderId(others.text, commaAt + 1)
    commaAt = string.find(others.text, ',', commaAt + 1, true)
  end
  return others.count .. ' ' .. sum
end

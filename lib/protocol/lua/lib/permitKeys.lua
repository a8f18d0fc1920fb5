-- The key of a permit is "<semaphore name><PERMIT_INFIX><number>". Permits are numbered from 1.

-- The key of a permit without its number.
local function permitKeyPrefix(key)
  local _, infixEnd = string.find(key, PERMIT_INFIX, 1, true)
  return string.sub(key, 1, infixEnd)
end

local function permitNumberOf(key)
  return tonumber(string.sub(key, #permitKeyPrefix(key) + 1))
end

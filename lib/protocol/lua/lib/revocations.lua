-- A revocation records that another process has released a token, by force or by its value. The holder cannot tell such
-- a master from one that has missed or lost its acquire, and would repair the lock, or write it back after a restart.
--
-- A shortening by the lock's value is recorded too. The holder still expects the old TTL, and would take the expiry for
-- a deletion by another program. That record prevents no write-back, because the lock may well be in use.
--
-- Failures are ignored, because the ACL may allow only the lock's own key, and the call must work all the same.

-- The first 23 characters of a token have more than 60 random bits, but do not reveal its whole secret.
local function recordKey(key, infix, token)
  return AUX_KEY_PREFIX .. key .. infix .. string.sub(token, 1, 23)
end

local function isRevoked(key, token)
  return redis.pcall('exists', recordKey(key, REVOCATION_INFIX, token)) == 1
end

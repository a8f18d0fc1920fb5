-- A revocation records that another process has released a token, by force or by its value. The holder cannot tell such
-- a master from one that has missed or lost its acquire, and would repair the lock, or write it back after a restart.

-- The first 23 characters of a token have more than 60 random bits, but do not reveal its whole secret.
local function revocationKey(key, token)
  return AUX_KEY_PREFIX .. key .. REVOCATION_INFIX .. string.sub(token, 1, 23)
end

-- A failure is ignored, because the ACL may allow only the lock's own key, and the release must work all the same.
local function revoke(key, tokens, ttlMs)
  for _, token in ipairs(tokens) do redis.pcall('set', revocationKey(key, token), '', 'PX', ttlMs) end
end

local function isRevoked(key, token)
  return redis.pcall('exists', revocationKey(key, token)) == 1
end

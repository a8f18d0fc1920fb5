-- Tombstones keep a copy from restoring a lock that was just released.
--
-- Processes that share this master may be configured with different sets of masters (memberships), and it is admitted
-- for each set separately. So it may vote for one membership while it receives the locks of another. A lock can then be
-- released here after it was read from a source, but before its copy arrives. Nobody would release that copy, and the
-- key would be blocked until it expired. So while a copy is running, each release leaves a tombstone, and the copy
-- skips that token.
--
-- Two fields of the guard record avoid this work at all other times. Both are times on the master's clock, in ms:
--   copying   until when releases must write tombstones; empty if no copy is running
--   noted     when the last tombstone expires
include('clock')

-- The first 23 characters of a token have more than 60 random bits, but do not reveal its whole secret.
local function tombstoneKey(key, token)
  return AUX_KEY_PREFIX .. key .. TOMBSTONE_INFIX .. string.sub(token, 1, 23)
end

-- Called by a release. `copyDeadline` is the value of the field `copying`.
local function writeTombstones(keys, tokens, incarnation, copyDeadline)
  if nowMs() >= (tonumber(copyDeadline) or 0) then
    redis.pcall('hset', GUARD_KEY, 'copying', '')
    return
  end
  local expiryMs = copyDeadline + TOMBSTONE_WINDOW_MS
  local ttlMs = string.format('%.0f', expiryMs - nowMs())
  redis.pcall('hset', GUARD_KEY, 'noted', string.format('%.0f', expiryMs))
  for _, key in ipairs(keys) do
    for _, token in ipairs(tokens) do redis.pcall('set', tombstoneKey(key, token), incarnation, 'PX', ttlMs) end
  end
end

-- Called by each step of a copy. Makes releases write tombstones for a while, and returns whether any may exist.
local function requestTombstones()
  redis.call('hset', GUARD_KEY, 'copying', string.format('%.0f', nowMs() + TOMBSTONE_WINDOW_MS))
  return nowMs() < (tonumber(redis.call('hget', GUARD_KEY, 'noted') or '') or 0)
end

-- A tombstone counts only in the incarnation that wrote it. A token can be removed from one master while its lock is
-- still held, and then be written again by a repair. A master that has lost data since may remember the tombstone, but
-- not the repair.
local function hasTombstone(key, token, incarnation)
  return redis.pcall('get', tombstoneKey(key, token)) == incarnation
end

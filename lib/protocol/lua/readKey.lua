--[[
  Reads who holds a key and who waits for it, for inspection. It changes nothing and is not a vote, so it ignores the
  admission proof.

  KEYS[1]  the lock key
  ARGV[1]  optional: how many permits of a semaphore with this name to read as well
  Last     admission proof

  Reply: { type, ttl, { key, token, ttl, ... }, { waiterId, waitedMs, ... }, { permitKey, token, ttl, ... } }

  `type` is the Redis type of the key, or 'none' if it is free or only reserved. Each `ttl` is in ms, or -1 for no
  expiry. If `type` is not 'none' and there is no token, the key holds other data.

  docs/internals/protocol.md defines the terms. lib/protocol/README.md explains `include` and the upper-case constants.
]]
include('collectTokens')

local key = KEYS[1]
local tokens = {}
local failure = collectTokens(key, tokens)
if failure then return failure end

-- A semaphore's waiters want any permit, so they are reported under its name and not under the key of each permit.
-- If ZRANGE is denied, the reply is an error table of length 0, and no waiters are reported.
local queue = redis.pcall('zrange', QUEUE_PREFIX .. key, 0, MAX_LISTED_WAITERS - 1, 'WITHSCORES')
local now, waiters = nowMs(), {}
for i = 1, #queue, 2 do
  table.insert(waiters, queue[i])
  table.insert(waiters, math.floor(now - queue[i + 1] / 1000))
end

local keyType, ttlMs = redis.call('type', key).ok, redis.call('pttl', key)
local isReserved = keyType == 'string' and isReservation(redis.call('getrange', key, 0, #RESERVED_PREFIX - 1))
-- collectTokens skips a lock in its last millisecond, which must not then look like other data.
if isReserved or ttlMs == 0 then keyType = 'none' end

-- Only the tokens record the size of a semaphore, so every possible permit has to be tried. An ACL user that may not
-- read the permits cannot use the semaphore either, and must still be able to inspect the key itself.
local permits = {}
for permit = 1, #ARGV > 1 and tonumber(ARGV[1]) or 0 do
  if collectTokens(key .. PERMIT_INFIX .. permit, permits) then break end
end
return { keyType, ttlMs, tokens, waiters, permits }

--[[
  An index for a long list of readers (see tokenList.lua).

  Parsing the list of a thousand readers blocks the master for about 1 ms. With the index, a reader touches only its own
  entry: it appends one with SETRANGE, and cancels one by overwriting it in place. Three keys are involved:

    the lock key    <header>,<token>@<expiry>,...
    expiriesKey     sorted set of the live tokens, scored by expiry
    offsetsKey      hash from each token to the byte offset of its entry, with three more fields:
                      longest   the length in bytes at which the list is compacted and the index is dropped
                      made      when the index was built, on the master's clock
                      name      part of the holder fingerprint (see readerFingerprint.lua)

  The header is the first reader's holder id followed by INDEX_HEADER. It has the form of a reader's entry that expired
  long ago, and the index is valid only while the header is intact.

  The list remains the source of truth. A client that does not know the index, or is not allowed to use it, rewrites the
  list without its expired entries. That removes the header, and so invalidates the index.
]]
include('tokenList')

local function expiriesKey(key)
  return AUX_KEY_PREFIX .. key
end

local function offsetsKey(key)
  return QUEUE_PREFIX .. expiriesKey(key)
end

-- The keys are deleted separately, because a cluster node rejects one command with keys from several hash slots.
local function deleteIndex(key)
  redis.pcall('del', expiriesKey(key))
  redis.pcall('del', offsetsKey(key))
end

-- Damages the header. Called if a write to the index fails, because an incomplete index would hide a reader.
local function invalidateIndex(key)
  redis.call('setrange', key, HOLDER_ID_LENGTH + 1, '1')
end

-- Removes expired tokens from the sorted set. Returns false if that is denied.
local function dropExpiredReaders(key)
  local earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
  while earliest[2] and tonumber(earliest[2]) <= nowMs() do
    if redis.pcall('zpopmin', expiriesKey(key)).err then return false end
    earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
  end
  return true
end

-- Builds `others` (see tokenList.lua) from the index, or returns nil if there is no usable index. In place of `text`,
-- the result has `listLength`, `ourTokens`, and `offsets` for those of our tokens that are in the list.
local function othersInIndex(key, ourTokens)
  local header = redis.pcall('getrange', key, HOLDER_ID_LENGTH, HOLDER_ID_LENGTH + #INDEX_HEADER - 1)
  if header ~= INDEX_HEADER then return nil end

  -- An empty SETRANGE returns the length of the list. It fails if the later writes would fail (ACL, maxmemory).
  local listLength = redis.pcall('setrange', key, 0, '')
  local maxLength = redis.pcall('hget', offsetsKey(key), 'longest')
  if type(listLength) ~= 'number' or type(maxLength) ~= 'string' then return nil end
  if listLength > tonumber(maxLength) then
    -- The list has doubled, probably with cancelled entries. Without the index, the next write compacts it.
    deleteIndex(key)
    return nil
  end
  local now = nowMs()
  if not dropExpiredReaders(key) then return nil end

  local others = { listLength = listLength, ourTokens = ourTokens, offsets = {}, lastExpiryMs = 0, areReaders = true }
  local ownLiveCount = 0
  for _, token in ipairs(ourTokens) do
    local offset = redis.pcall('hget', offsetsKey(key), token)
    local entry = offset and redis.pcall('getrange', key, offset, offset + #token + EXPIRY_LENGTH) or ''
    -- The hash keeps the offsets of cancelled entries, which no longer match their tokens.
    if string.sub(entry, 1, #token) == token then
      local expiryMs = tonumber(string.sub(entry, #token + 2))
      others.offsets[token] = offset
      others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs)
      if expiryMs > now then ownLiveCount = ownLiveCount + 1 end
    end
  end

  -- The last ownLiveCount + 1 members include the other reader that expires last. The rank of the very last member
  -- gives the size of the set, without needing an ACL permission for ZCARD.
  local latest = redis.pcall('zrange', expiriesKey(key), -1 - ownLiveCount, -1, 'WITHSCORES')
  local lastRank = redis.pcall('zrank', expiriesKey(key), latest[#latest - 1] or '')
  if type(lastRank) ~= 'number' then return nil end
  others.count = lastRank + 1 - ownLiveCount
  for i = 1, #latest, 2 do
    if not others.offsets[latest[i]] then others.lastExpiryMs = tonumber(latest[i + 1]) end
  end
  return others
end

-- Cancels the caller's entries, and appends a new one if `token` is given. `others` must come from othersInIndex.
local function updateIndexedList(key, others, token, expiryMs, ttlMs)
  local isComplete = true
  local function updateIndex(...)
    isComplete = type(redis.pcall(...)) == 'number' and isComplete
  end

  if token then
    redis.call('setrange', key, others.listLength, ',' .. listEntry(token, expiryMs))
    updateIndex('zadd', expiriesKey(key), expiryMs, token)
    updateIndex('hset', offsetsKey(key), token, others.listLength + 1)
    -- A new reader changes the fingerprint. A renewal does not.
    if not others.ownExpiryMs then updateIndex('hset', offsetsKey(key), 'name', numericHolderId(token, 1)) end
  end

  for _, ownToken in ipairs(others.ourTokens) do
    local offset = others.offsets[ownToken]
    if offset then
      -- Zero the end of the secret, so that the entry is nobody's, and move its expiry into the past.
      redis.call('setrange', key, offset + SECRET_LENGTH - #CANCELLED_SECRET_END, CANCELLED_SECRET_END)
      redis.call('setrange', key, offset + #ownToken + 1, PAST_EXPIRY)
      if ownToken ~= token then updateIndex('zrem', expiriesKey(key), ownToken) end
    end
  end

  updateIndex('pexpire', expiriesKey(key), ttlMs)
  updateIndex('pexpire', offsetsKey(key), ttlMs)
  if not isComplete then invalidateIndex(key) end
end

-- Indexing a thousand readers takes about 2 ms. If clients that do not know the index keep invalidating it, rebuilding
-- it each time would cost more than it saves, so there is a minimum interval.
local function mayBuildIndex(key)
  local builtMs = redis.pcall('hget', offsetsKey(key), 'made')
  if type(builtMs) == 'table' or builtMs and nowMs() - builtMs < MIN_REINDEX_INTERVAL_MS then return false end
  return type(redis.pcall('setrange', key, 0, '')) == 'number'
end

-- Stores a list of readers with a header, and builds its index.
local function writeIndexedList(key, entries, ttlMs)
  local header = holderIdOf(entries) .. INDEX_HEADER .. ','
  local list = header .. entries
  redis.call('set', key, list, 'PX', ttlMs)

  local expiries, offsets = expiriesKey(key), offsetsKey(key)
  deleteIndex(key)
  -- Try PEXPIRE before ZADD. If it is denied, we must not create a sorted set that never expires.
  local isComplete = type(redis.pcall('pexpire', expiries, ttlMs)) == 'number'
  local start, holderIdSum = #header + 1, 0
  while isComplete and start <= #list do
    local expiryMs, separatorAt, nextStart = parseEntry(list, start)
    local token = string.sub(list, start, separatorAt - 1)
    isComplete = type(redis.pcall('zadd', expiries, expiryMs, token)) == 'number'
    redis.pcall('hset', offsets, token, start - 1)
    holderIdSum = holderIdSum + numericHolderId(token, 1)
    start = nextStart
  end
  redis.pcall('hset', offsets, 'longest', 2 * #list, 'made', nowMs(), 'name', holderIdSum)
  redis.pcall('pexpire', expiries, ttlMs)
  redis.pcall('pexpire', offsets, ttlMs)
  if not isComplete then invalidateIndex(key) end
end

// Generated from lib/storage/lua by `npm run build:lua`. Do not edit.
// Read the .lua files instead: they have the comments and the names of the constants.

export const LUA: Readonly<Record<ScriptName, string>> = {
  acquireMulti: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local proof = table.remove(ARGV)
local membershipField = string.sub(proof, 1, 13)
local admission = string.sub(proof, 13 + 1, 33)
if #proof > 33 then
  local function checkSameServer(replicationId)
    local info = redis.pcall('info', 'replication')
    if type(info) == 'string' and not string.find(info, 'master_replid:' .. replicationId, 1, true) then
      return { err = 'REPLACED' .. ' the server now has the data of another server' }
    end
    return nil
  end
  local failure = checkSameServer(string.sub(proof, 33 + 1))
  if failure then return failure end
end
if proof ~= '' then
  local stored = redis.call('hget', 'redlock:guard', membershipField)
  if stored ~= admission then
    local function refuseProof(stored, presented)
      if stored and string.sub(stored, 1, 12) == string.sub(presented, 1, 12) then
        return { err = 'OUTDATED' .. ' the crash vector has changed' }
      end
      return { 'not-admitted' }
    end
    return refuseProof(stored, admission)
  end
end
local function readLockKey(key)
  local value = redis.pcall('get', key)
  if type(value) ~= 'table' then return value end
  if not string.find(value.err, 'WRONGTYPE', 1, true) then return false, value end
  return false, { 'foreign', key, redis.call('type', key).ok }
end
local token, ttlMs, fencingToken, waiterId, waitedMs, queueTtlMs, mustYield, reserveMs, slowHolderId = unpack(ARGV)
local ourReservation = waiterId and 'next:' .. waiterId
local holders, freeCount, heldCount, ownCount = {}, 0, 0, 0
for i, key in ipairs(KEYS) do
  local value, failure = readLockKey(key)
  if failure then return failure end
  holders[i] = value ~= ourReservation and value
  if not value then freeCount = freeCount + 1 end
  if holders[i] then heldCount = heldCount + 1 end
  if value == token then ownCount = ownCount + 1 end
end
if freeCount == #KEYS and mustYield == '1' then
  local function queueKey(key)
    local permitAt = string.find(key, ' redlock:place:', 1, true)
    return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
  end
  local function keepaliveKey(key, waiterId)
    return queueKey(key) .. ' ' .. waiterId
  end
  local function yieldToEarlierWaiter(key, waiterId, waitedMs, isPermit)
    local head = redis.pcall('zrange', queueKey(key), 0, 16 - 1, 'WITHSCORES')
    if not head[1] or head[1] == waiterId then return false end
    local time = redis.pcall('time')
    if time.err then return false end
    local startedMicros = time[1] * 1000000 + time[2] - tonumber(waitedMs) * 1000
    local function channelName(waiterId)
      return 'redlock:free:' .. string.sub(waiterId, 1, 12)
    end
    local function isSubscribed(waiterId)
      local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
      return reply.err ~= nil or reply[2] > 0
    end
    local function isPermitWaiter(waiterId)
      return string.sub(waiterId, 12 + 1, 12 + 1) == '='
    end
    local function waiterAliveMs(key, waiterId, callerWaitedMs)
      if string.sub(waiterId, 1, 1) ~= '+' then
        return isSubscribed(waiterId) and 10000 - tonumber(callerWaitedMs or 0) or 0
      end
      local keepalive = redis.pcall('get', keepaliveKey(key, waiterId))
      local isAlive = keepalive == '' or keepalive and isSubscribed(waiterId)
      return isAlive and redis.pcall('pttl', keepaliveKey(key, waiterId)) or 0
    end
    local function dequeue(key, waiterId)
      redis.pcall('zrem', queueKey(key), waiterId)
      redis.pcall('del', keepaliveKey(key, waiterId))
    end
    local function notify(waiterId, key, prefix)
      if not isSubscribed(waiterId) then return false end
      local message = prefix .. string.sub(waiterId, 12 + 1) .. ':' .. key
      local receivers = redis.pcall('publish', channelName(waiterId), message)
      if type(receivers) == 'table' then return nil end
      return receivers > 0
    end
    local function reserveForNextWaiter(key)
      for _ = 1, 1000 do
        local waiterId = redis.pcall('zpopmin', queueKey(key))[1]
        if not waiterId then return end
        local delivered = notify(waiterId, key, '')
        if delivered == nil then return end
        if delivered then
          redis.pcall('set', key, 'next:' .. waiterId, 'PX', 250, 'NX')
          local runnerUp = redis.pcall('zrange', queueKey(key), 0, 0)[1]
          local keepaliveTtlMs = runnerUp and tonumber(redis.pcall('get', keepaliveKey(key, runnerUp)) or '')
          if keepaliveTtlMs and keepaliveTtlMs > 1500 then notify(runnerUp, key, '!') end
          return
        end
      end
    end
    for i = 1, #head, 2 do
      local otherId, otherStartedMicros = head[i], tonumber(head[i + 1])
      if otherId == waiterId or otherStartedMicros >= startedMicros then return false end
      if isPermitWaiter(otherId) ~= isPermit then return false end
      if isSubscribed(otherId) and waiterAliveMs(key, otherId, waitedMs) > 0 then
        for skipped = 1, i - 2, 2 do dequeue(key, head[skipped]) end
        reserveForNextWaiter(key)
        return redis.pcall('exists', key) == 1
      end
    end
    return false
  end
  for _, key in ipairs(KEYS) do
    if yieldToEarlierWaiter(key, waiterId, waitedMs, false) then
      local function channelName(waiterId)
        return 'redlock:free:' .. string.sub(waiterId, 1, 12)
      end
      local function isSubscribed(waiterId)
        local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
        return reply.err ~= nil or reply[2] > 0
      end
      local function enqueue(key, waiterId, waitedMs, queueTtlMs)
        local queue = queueKey(key)
        local time = redis.pcall('time')
        if time.err then return -1 end
        local startedMicros = string.format('%.0f', time[1] * 1000000 + time[2] - tonumber(waitedMs) * 1000)
        local currentTtlMs = redis.pcall('pttl', queue)
        if type(currentTtlMs) == 'table' then return -1 end
        if currentTtlMs < tonumber(queueTtlMs) and type(redis.pcall('pexpire', queue, queueTtlMs)) == 'table' then
          return -1
        end
        local added = redis.pcall('zadd', queue, startedMicros, waiterId)
        if type(added) == 'table' then return -1 end
        local isNewQueue = currentTtlMs == -2
        if isNewQueue then redis.pcall('pexpire', queue, queueTtlMs) end
        local subscribed = isSubscribed(waiterId)
        redis.pcall('set', keepaliveKey(key, waiterId), subscribed and queueTtlMs or '', 'PX', queueTtlMs)
        local position = redis.pcall('zrank', queue, waiterId)
        if type(position) ~= 'number' then return -1 end
        if position >= 100 then
          local predecessor = redis.pcall('zrange', queue, position - 1, position - 1)[1]
          if predecessor and not isSubscribed(predecessor) then redis.pcall('zrem', queue, predecessor) end
        end
        if not subscribed then return -1 end
        if added == 1 and position > 0 then return position end
        local canPop = not redis.pcall('zpopmin', queue, 0).err
        local canPublish = type(redis.pcall('publish', 'redlock:free:', '')) ~= 'table'
        return canPop and canPublish and position or -1
      end
      local fingerprints = {}
      for i = 1, #KEYS do fingerprints[i] = '' end
      local position = enqueue(key, waiterId, waitedMs, queueTtlMs)
      return { 'taken', 250, position, '', '', table.concat(fingerprints, ',') }
    end
  end
end
local isOurs = ownCount == #KEYS
if heldCount == 0 or isOurs then
  local function grant(keys, token, ttlMs, isOurs, fencingToken, waiterId)
    local reply, failure = #keys, nil
    for i = 1, #keys do
      if isOurs then
        local remainingMs = redis.pcall('pttl', keys[i])
        if type(remainingMs) ~= 'number' or remainingMs < tonumber(ttlMs) then redis.pcall('pexpire', keys[i], ttlMs) end
      elseif not failure then
        local result = redis.pcall('set', keys[i], token, 'PX', ttlMs)
        failure = result.err and result
      end
    end
    if not failure and fencingToken and fencingToken ~= '' then
      local function proposeFencingToken(proposal, keyCount)
        local highest = redis.call('hget', 'redlock:guard', 'highest') or '0'
        local time = redis.call('time')
        local nowMicros = time[1] * 1000000 + time[2]
        local limit = math.max(tonumber(highest) + 1000000, nowMicros + 60000000)
        if tonumber(proposal) <= tonumber(highest) or tonumber(proposal) > limit then
          return { keyCount, 'refused', highest }
        end
        redis.call('hset', 'redlock:guard', 'highest', proposal)
        return { keyCount, 'accepted' }
      end
      local function errorReply(caught)
        return type(caught) == 'table' and caught or { err = caught }
      end
      local succeeded, result = pcall(proposeFencingToken, fencingToken, #keys)
      if succeeded then reply = result else failure = errorReply(result) end
    end
    if failure then
      for _, key in ipairs(keys) do
        if not isOurs and redis.pcall('get', key) == token then redis.pcall('del', key) end
      end
      return failure
    end
    if waiterId then
      local function queueKey(key)
        local permitAt = string.find(key, ' redlock:place:', 1, true)
        return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
      end
      local function keepaliveKey(key, waiterId)
        return queueKey(key) .. ' ' .. waiterId
      end
      local function dequeue(key, waiterId)
        redis.pcall('zrem', queueKey(key), waiterId)
        redis.pcall('del', keepaliveKey(key, waiterId))
      end
      for _, key in ipairs(keys) do dequeue(key, waiterId) end
    end
    return reply
  end
  return grant(KEYS, token, ttlMs, isOurs, fencingToken, waiterId)
end
local function isReaderToken(text, start)
  local kindAt = (start or 1) + 14
  return string.sub(text, kindAt, kindAt + 4 - 1) == '8fff'
end
local function startsLikeToken(value)
  return string.sub(value, 9, 9) == '-' and string.sub(value, 24, 24) == '-'
    and string.sub(value, 36 + 1, 36 + 1) == ' '
end
local function isToken(value)
  local length = #value
  if length > 158 or length <= 36 + 1 + 21 then return false end
  local timestampAt = length - 21 + 1
  return startsLikeToken(value)
    and string.find(value, ' ', 36 + 2, true) == timestampAt
    and string.sub(value, timestampAt + 11, timestampAt + 11) == 'T'
    and string.sub(value, length) == 'Z'
end
local function holderIdOf(token)
  return string.sub(token, 1, 8)
end
local function publicPartOf(token)
  return string.sub(token, 36 + 1)
end
local function isReservation(value)
  return string.sub(value, 1, #'next:') == 'next:'
end
local function describeHolder(key, value)
  if isToken(value) then return holderIdOf(value), publicPartOf(value), nil, true end
  if isReservation(value) then return '', '', 'next:', true end
  local isReadLock = isReaderToken(value)
  if not string.find(value, '@', 1, true) then return holderIdOf(value), '', nil, isReadLock end
  if not isReadLock then return '', '', holderIdOf(value), false end
  local cachedNowMs = nil
  local function nowMs()
    if not cachedNowMs then
      local time = redis.call('time')
      cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
    end
    return cachedNowMs
  end
  local function parseEntry(list, start)
    local separatorAt = string.find(list, '@', start, true) or #list
    local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
    return expiryMs, separatorAt, separatorAt + 13 + 2
  end
  local function othersInList(list, ourTokens)
    local isOwnStart = {}
    for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end
    local others = { count = 0, lastExpiryMs = 0, areReaders = true }
    local now, runs, runStart, start = nowMs(), {}, 1, 1
    while start <= #list do
      local expiryMs, _, nextStart = parseEntry(list, start)
      if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
      if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end
      if isOwnStart[start] or expiryMs <= now then
        if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
        runStart = nextStart
      else
        others.count = others.count + 1
        if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
      end
      start = nextStart
    end
    if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
    others.text = table.concat(runs, ',')
    return others
  end
  local function numericHolderId(text, start)
    return tonumber(string.sub(text, start, start + 8 - 1), 16) or 0
  end
  local function expiriesKey(key)
    return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
  end
  local function offsetsKey(key)
    return 'redlock:waiting:' .. expiriesKey(key)
  end
  local function deleteIndex(key)
    redis.pcall('del', expiriesKey(key))
    redis.pcall('del', offsetsKey(key))
  end
  local function dropExpiredReaders(key)
    local earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
    while earliest[2] and tonumber(earliest[2]) <= nowMs() do
      if redis.pcall('zpopmin', expiriesKey(key)).err then return false end
      earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
    end
    return true
  end
  local function othersInIndex(key, ourTokens)
    local header = redis.pcall('getrange', key, 8, 8 + #'-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' - 1)
    if header ~= '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' then return nil end
    local listLength = redis.pcall('setrange', key, 0, '')
    local maxLength = redis.pcall('hget', offsetsKey(key), 'longest')
    if type(listLength) ~= 'number' or type(maxLength) ~= 'string' then return nil end
    if listLength > tonumber(maxLength) then
      deleteIndex(key)
      return nil
    end
    local now = nowMs()
    if not dropExpiredReaders(key) then return nil end
    local others = { listLength = listLength, ourTokens = ourTokens, offsets = {}, lastExpiryMs = 0, areReaders = true }
    local ownLiveCount = 0
    for _, token in ipairs(ourTokens) do
      local offset = redis.pcall('hget', offsetsKey(key), token)
      local entry = offset and redis.pcall('getrange', key, offset, offset + #token + 13) or ''
      if string.sub(entry, 1, #token) == token then
        local expiryMs = tonumber(string.sub(entry, #token + 2))
        others.offsets[token] = offset
        others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs)
        if expiryMs > now then ownLiveCount = ownLiveCount + 1 end
      end
    end
    local latest = redis.pcall('zrange', expiriesKey(key), -1 - ownLiveCount, -1, 'WITHSCORES')
    local lastRank = redis.pcall('zrank', expiriesKey(key), latest[#latest - 1] or '')
    if type(lastRank) ~= 'number' then return nil end
    others.count = lastRank + 1 - ownLiveCount
    for i = 1, #latest, 2 do
      if not others.offsets[latest[i]] then others.lastExpiryMs = tonumber(latest[i + 1]) end
    end
    return others
  end
  local function fingerprintReaders(key, others)
    if others.offsets then return others.count .. ' ' .. (redis.pcall('hget', offsetsKey(key), 'name') or '') end
    local sum, commaAt = 0, others.count > 0 and 0
    while commaAt do
      sum = sum + numericHolderId(others.text, commaAt + 1)
      commaAt = string.find(others.text, ',', commaAt + 1, true)
    end
    return others.count .. ' ' .. sum
  end
  return '', '', fingerprintReaders(key, othersInIndex(key, {}) or othersInList(value, {})), true
end
local awaited, remainingMs, neverExpires, fingerprints = nil, 0, false, {}
for i, key in ipairs(KEYS) do
  local holder = holders[i]
  fingerprints[i] = ''
  if holder then
    local keyTtlMs = redis.call('pttl', key)
    neverExpires = neverExpires or keyTtlMs == -1
    remainingMs = math.max(remainingMs, keyTtlMs)
    fingerprints[i] = isReservation(holder) and 'next:' or holderIdOf(holder)
    if not awaited or isReaderToken(holders[awaited]) and not isReaderToken(holder) then awaited = i end
  end
end
local function failOnReplica(takenKey)
  local reply = redis.pcall('set', takenKey, '', 'PX', 1, 'NX')
  if type(reply) == 'table' and string.find(reply.err or '', 'READONLY', 1, true) then
    redis.call('set', takenKey, '', 'PX', 1, 'NX')
  end
end
failOnReplica(KEYS[awaited])
local _, owner, fingerprint, willNotify = describeHolder(KEYS[awaited], holders[awaited])
fingerprints[awaited] = fingerprint or fingerprints[awaited]
local isReserved = isReservation(holders[awaited])
local holderId = isReserved and '' or holderIdOf(holders[awaited])
local position = -1
if waiterId then
  local function queueKey(key)
    local permitAt = string.find(key, ' redlock:place:', 1, true)
    return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
  end
  local function keepaliveKey(key, waiterId)
    return queueKey(key) .. ' ' .. waiterId
  end
  local function channelName(waiterId)
    return 'redlock:free:' .. string.sub(waiterId, 1, 12)
  end
  local function isSubscribed(waiterId)
    local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
    return reply.err ~= nil or reply[2] > 0
  end
  local function enqueue(key, waiterId, waitedMs, queueTtlMs)
    local queue = queueKey(key)
    local time = redis.pcall('time')
    if time.err then return -1 end
    local startedMicros = string.format('%.0f', time[1] * 1000000 + time[2] - tonumber(waitedMs) * 1000)
    local currentTtlMs = redis.pcall('pttl', queue)
    if type(currentTtlMs) == 'table' then return -1 end
    if currentTtlMs < tonumber(queueTtlMs) and type(redis.pcall('pexpire', queue, queueTtlMs)) == 'table' then
      return -1
    end
    local added = redis.pcall('zadd', queue, startedMicros, waiterId)
    if type(added) == 'table' then return -1 end
    local isNewQueue = currentTtlMs == -2
    if isNewQueue then redis.pcall('pexpire', queue, queueTtlMs) end
    local subscribed = isSubscribed(waiterId)
    redis.pcall('set', keepaliveKey(key, waiterId), subscribed and queueTtlMs or '', 'PX', queueTtlMs)
    local position = redis.pcall('zrank', queue, waiterId)
    if type(position) ~= 'number' then return -1 end
    if position >= 100 then
      local predecessor = redis.pcall('zrange', queue, position - 1, position - 1)[1]
      if predecessor and not isSubscribed(predecessor) then redis.pcall('zrem', queue, predecessor) end
    end
    if not subscribed then return -1 end
    if added == 1 and position > 0 then return position end
    local canPop = not redis.pcall('zpopmin', queue, 0).err
    local canPublish = type(redis.pcall('publish', 'redlock:free:', '')) ~= 'table'
    return canPop and canPublish and position or -1
  end
  local function dequeue(key, waiterId)
    redis.pcall('zrem', queueKey(key), waiterId)
    redis.pcall('del', keepaliveKey(key, waiterId))
  end
  local function notify(waiterId, key, prefix)
    if not isSubscribed(waiterId) then return false end
    local message = prefix .. string.sub(waiterId, 12 + 1) .. ':' .. key
    local receivers = redis.pcall('publish', channelName(waiterId), message)
    if type(receivers) == 'table' then return nil end
    return receivers > 0
  end
  local function reserveForNextWaiter(key)
    for _ = 1, 1000 do
      local waiterId = redis.pcall('zpopmin', queueKey(key))[1]
      if not waiterId then return end
      local delivered = notify(waiterId, key, '')
      if delivered == nil then return end
      if delivered then
        redis.pcall('set', key, 'next:' .. waiterId, 'PX', 250, 'NX')
        local runnerUp = redis.pcall('zrange', queueKey(key), 0, 0)[1]
        local keepaliveTtlMs = runnerUp and tonumber(redis.pcall('get', keepaliveKey(key, runnerUp)) or '')
        if keepaliveTtlMs and keepaliveTtlMs > 1500 then notify(runnerUp, key, '!') end
        return
      end
    end
  end
  local function cancelReservation(key, waiterId)
    local reservation = 'next:' .. waiterId
    local value = redis.pcall('getrange', key, 0, #reservation)
    if type(value) == 'table' then value = redis.pcall('get', key) or '' end
    if value ~= reservation then return value == '' end
    redis.pcall('del', key)
    return true
  end
  position = enqueue(KEYS[awaited], waiterId, waitedMs, queueTtlMs)
  local mayReserve = tonumber(reserveMs) > 0 and (isReserved or holderId ~= '' and holderId ~= slowHolderId)
  for i, key in ipairs(KEYS) do
    if not holders[i] then
      if mayReserve and i < awaited then
        redis.pcall('set', key, ourReservation, 'PX', reserveMs)
      elseif cancelReservation(key, waiterId) then
        dequeue(key, waiterId)
        reserveForNextWaiter(key)
      end
    end
  end
end
if neverExpires then remainingMs = -1 end
return { 'taken', remainingMs, willNotify and position or -1, holderId, owner, table.concat(fingerprints, ',') }
`,
  acquireMutex: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local proof = table.remove(ARGV)
local membershipField = string.sub(proof, 1, 13)
local admission = string.sub(proof, 13 + 1, 33)
if #proof > 33 then
  local function checkSameServer(replicationId)
    local info = redis.pcall('info', 'replication')
    if type(info) == 'string' and not string.find(info, 'master_replid:' .. replicationId, 1, true) then
      return { err = 'REPLACED' .. ' the server now has the data of another server' }
    end
    return nil
  end
  local failure = checkSameServer(string.sub(proof, 33 + 1))
  if failure then return failure end
end
if proof ~= '' then
  local stored = redis.call('hget', 'redlock:guard', membershipField)
  if stored ~= admission then
    local function refuseProof(stored, presented)
      if stored and string.sub(stored, 1, 12) == string.sub(presented, 1, 12) then
        return { err = 'OUTDATED' .. ' the crash vector has changed' }
      end
      return { 'not-admitted' }
    end
    return refuseProof(stored, admission)
  end
end
local function readLockKey(key)
  local value = redis.pcall('get', key)
  if type(value) ~= 'table' then return value end
  if not string.find(value.err, 'WRONGTYPE', 1, true) then return false, value end
  return false, { 'foreign', key, redis.call('type', key).ok }
end
local key = KEYS[1]
local token, ttlMs, fencingToken, waiterId, waitedMs, queueTtlMs, mustYield = unpack(ARGV)
local value, failure = readLockKey(key)
if failure then return failure end
if not value and mustYield == '1' then
  local function queueKey(key)
    local permitAt = string.find(key, ' redlock:place:', 1, true)
    return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
  end
  local function keepaliveKey(key, waiterId)
    return queueKey(key) .. ' ' .. waiterId
  end
  local function yieldToEarlierWaiter(key, waiterId, waitedMs, isPermit)
    local head = redis.pcall('zrange', queueKey(key), 0, 16 - 1, 'WITHSCORES')
    if not head[1] or head[1] == waiterId then return false end
    local time = redis.pcall('time')
    if time.err then return false end
    local startedMicros = time[1] * 1000000 + time[2] - tonumber(waitedMs) * 1000
    local function channelName(waiterId)
      return 'redlock:free:' .. string.sub(waiterId, 1, 12)
    end
    local function isSubscribed(waiterId)
      local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
      return reply.err ~= nil or reply[2] > 0
    end
    local function isPermitWaiter(waiterId)
      return string.sub(waiterId, 12 + 1, 12 + 1) == '='
    end
    local function waiterAliveMs(key, waiterId, callerWaitedMs)
      if string.sub(waiterId, 1, 1) ~= '+' then
        return isSubscribed(waiterId) and 10000 - tonumber(callerWaitedMs or 0) or 0
      end
      local keepalive = redis.pcall('get', keepaliveKey(key, waiterId))
      local isAlive = keepalive == '' or keepalive and isSubscribed(waiterId)
      return isAlive and redis.pcall('pttl', keepaliveKey(key, waiterId)) or 0
    end
    local function dequeue(key, waiterId)
      redis.pcall('zrem', queueKey(key), waiterId)
      redis.pcall('del', keepaliveKey(key, waiterId))
    end
    local function notify(waiterId, key, prefix)
      if not isSubscribed(waiterId) then return false end
      local message = prefix .. string.sub(waiterId, 12 + 1) .. ':' .. key
      local receivers = redis.pcall('publish', channelName(waiterId), message)
      if type(receivers) == 'table' then return nil end
      return receivers > 0
    end
    local function reserveForNextWaiter(key)
      for _ = 1, 1000 do
        local waiterId = redis.pcall('zpopmin', queueKey(key))[1]
        if not waiterId then return end
        local delivered = notify(waiterId, key, '')
        if delivered == nil then return end
        if delivered then
          redis.pcall('set', key, 'next:' .. waiterId, 'PX', 250, 'NX')
          local runnerUp = redis.pcall('zrange', queueKey(key), 0, 0)[1]
          local keepaliveTtlMs = runnerUp and tonumber(redis.pcall('get', keepaliveKey(key, runnerUp)) or '')
          if keepaliveTtlMs and keepaliveTtlMs > 1500 then notify(runnerUp, key, '!') end
          return
        end
      end
    end
    for i = 1, #head, 2 do
      local otherId, otherStartedMicros = head[i], tonumber(head[i + 1])
      if otherId == waiterId or otherStartedMicros >= startedMicros then return false end
      if isPermitWaiter(otherId) ~= isPermit then return false end
      if isSubscribed(otherId) and waiterAliveMs(key, otherId, waitedMs) > 0 then
        for skipped = 1, i - 2, 2 do dequeue(key, head[skipped]) end
        reserveForNextWaiter(key)
        return redis.pcall('exists', key) == 1
      end
    end
    return false
  end
  if yieldToEarlierWaiter(key, waiterId, waitedMs, false) then
    local function channelName(waiterId)
      return 'redlock:free:' .. string.sub(waiterId, 1, 12)
    end
    local function isSubscribed(waiterId)
      local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
      return reply.err ~= nil or reply[2] > 0
    end
    local function enqueue(key, waiterId, waitedMs, queueTtlMs)
      local queue = queueKey(key)
      local time = redis.pcall('time')
      if time.err then return -1 end
      local startedMicros = string.format('%.0f', time[1] * 1000000 + time[2] - tonumber(waitedMs) * 1000)
      local currentTtlMs = redis.pcall('pttl', queue)
      if type(currentTtlMs) == 'table' then return -1 end
      if currentTtlMs < tonumber(queueTtlMs) and type(redis.pcall('pexpire', queue, queueTtlMs)) == 'table' then
        return -1
      end
      local added = redis.pcall('zadd', queue, startedMicros, waiterId)
      if type(added) == 'table' then return -1 end
      local isNewQueue = currentTtlMs == -2
      if isNewQueue then redis.pcall('pexpire', queue, queueTtlMs) end
      local subscribed = isSubscribed(waiterId)
      redis.pcall('set', keepaliveKey(key, waiterId), subscribed and queueTtlMs or '', 'PX', queueTtlMs)
      local position = redis.pcall('zrank', queue, waiterId)
      if type(position) ~= 'number' then return -1 end
      if position >= 100 then
        local predecessor = redis.pcall('zrange', queue, position - 1, position - 1)[1]
        if predecessor and not isSubscribed(predecessor) then redis.pcall('zrem', queue, predecessor) end
      end
      if not subscribed then return -1 end
      if added == 1 and position > 0 then return position end
      local canPop = not redis.pcall('zpopmin', queue, 0).err
      local canPublish = type(redis.pcall('publish', 'redlock:free:', '')) ~= 'table'
      return canPop and canPublish and position or -1
    end
    return { 'taken', 250, enqueue(key, waiterId, waitedMs, queueTtlMs), '', '', '' }
  end
end
local isOurs = value == token
local isReservedForUs = waiterId and value == 'next:' .. waiterId
if not value or isOurs or isReservedForUs then
  local function grant(keys, token, ttlMs, isOurs, fencingToken, waiterId)
    local reply, failure = #keys, nil
    for i = 1, #keys do
      if isOurs then
        local remainingMs = redis.pcall('pttl', keys[i])
        if type(remainingMs) ~= 'number' or remainingMs < tonumber(ttlMs) then redis.pcall('pexpire', keys[i], ttlMs) end
      elseif not failure then
        local result = redis.pcall('set', keys[i], token, 'PX', ttlMs)
        failure = result.err and result
      end
    end
    if not failure and fencingToken and fencingToken ~= '' then
      local function proposeFencingToken(proposal, keyCount)
        local highest = redis.call('hget', 'redlock:guard', 'highest') or '0'
        local time = redis.call('time')
        local nowMicros = time[1] * 1000000 + time[2]
        local limit = math.max(tonumber(highest) + 1000000, nowMicros + 60000000)
        if tonumber(proposal) <= tonumber(highest) or tonumber(proposal) > limit then
          return { keyCount, 'refused', highest }
        end
        redis.call('hset', 'redlock:guard', 'highest', proposal)
        return { keyCount, 'accepted' }
      end
      local function errorReply(caught)
        return type(caught) == 'table' and caught or { err = caught }
      end
      local succeeded, result = pcall(proposeFencingToken, fencingToken, #keys)
      if succeeded then reply = result else failure = errorReply(result) end
    end
    if failure then
      for _, key in ipairs(keys) do
        if not isOurs and redis.pcall('get', key) == token then redis.pcall('del', key) end
      end
      return failure
    end
    if waiterId then
      local function queueKey(key)
        local permitAt = string.find(key, ' redlock:place:', 1, true)
        return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
      end
      local function keepaliveKey(key, waiterId)
        return queueKey(key) .. ' ' .. waiterId
      end
      local function dequeue(key, waiterId)
        redis.pcall('zrem', queueKey(key), waiterId)
        redis.pcall('del', keepaliveKey(key, waiterId))
      end
      for _, key in ipairs(keys) do dequeue(key, waiterId) end
    end
    return reply
  end
  return grant(KEYS, token, ttlMs, isOurs, fencingToken, waiterId)
end
local function failOnReplica(takenKey)
  local reply = redis.pcall('set', takenKey, '', 'PX', 1, 'NX')
  if type(reply) == 'table' and string.find(reply.err or '', 'READONLY', 1, true) then
    redis.call('set', takenKey, '', 'PX', 1, 'NX')
  end
end
local function isReaderToken(text, start)
  local kindAt = (start or 1) + 14
  return string.sub(text, kindAt, kindAt + 4 - 1) == '8fff'
end
local function startsLikeToken(value)
  return string.sub(value, 9, 9) == '-' and string.sub(value, 24, 24) == '-'
    and string.sub(value, 36 + 1, 36 + 1) == ' '
end
local function isToken(value)
  local length = #value
  if length > 158 or length <= 36 + 1 + 21 then return false end
  local timestampAt = length - 21 + 1
  return startsLikeToken(value)
    and string.find(value, ' ', 36 + 2, true) == timestampAt
    and string.sub(value, timestampAt + 11, timestampAt + 11) == 'T'
    and string.sub(value, length) == 'Z'
end
local function holderIdOf(token)
  return string.sub(token, 1, 8)
end
local function publicPartOf(token)
  return string.sub(token, 36 + 1)
end
local function isReservation(value)
  return string.sub(value, 1, #'next:') == 'next:'
end
local function describeHolder(key, value)
  if isToken(value) then return holderIdOf(value), publicPartOf(value), nil, true end
  if isReservation(value) then return '', '', 'next:', true end
  local isReadLock = isReaderToken(value)
  if not string.find(value, '@', 1, true) then return holderIdOf(value), '', nil, isReadLock end
  if not isReadLock then return '', '', holderIdOf(value), false end
  local cachedNowMs = nil
  local function nowMs()
    if not cachedNowMs then
      local time = redis.call('time')
      cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
    end
    return cachedNowMs
  end
  local function parseEntry(list, start)
    local separatorAt = string.find(list, '@', start, true) or #list
    local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
    return expiryMs, separatorAt, separatorAt + 13 + 2
  end
  local function othersInList(list, ourTokens)
    local isOwnStart = {}
    for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end
    local others = { count = 0, lastExpiryMs = 0, areReaders = true }
    local now, runs, runStart, start = nowMs(), {}, 1, 1
    while start <= #list do
      local expiryMs, _, nextStart = parseEntry(list, start)
      if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
      if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end
      if isOwnStart[start] or expiryMs <= now then
        if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
        runStart = nextStart
      else
        others.count = others.count + 1
        if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
      end
      start = nextStart
    end
    if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
    others.text = table.concat(runs, ',')
    return others
  end
  local function numericHolderId(text, start)
    return tonumber(string.sub(text, start, start + 8 - 1), 16) or 0
  end
  local function expiriesKey(key)
    return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
  end
  local function offsetsKey(key)
    return 'redlock:waiting:' .. expiriesKey(key)
  end
  local function deleteIndex(key)
    redis.pcall('del', expiriesKey(key))
    redis.pcall('del', offsetsKey(key))
  end
  local function dropExpiredReaders(key)
    local earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
    while earliest[2] and tonumber(earliest[2]) <= nowMs() do
      if redis.pcall('zpopmin', expiriesKey(key)).err then return false end
      earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
    end
    return true
  end
  local function othersInIndex(key, ourTokens)
    local header = redis.pcall('getrange', key, 8, 8 + #'-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' - 1)
    if header ~= '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' then return nil end
    local listLength = redis.pcall('setrange', key, 0, '')
    local maxLength = redis.pcall('hget', offsetsKey(key), 'longest')
    if type(listLength) ~= 'number' or type(maxLength) ~= 'string' then return nil end
    if listLength > tonumber(maxLength) then
      deleteIndex(key)
      return nil
    end
    local now = nowMs()
    if not dropExpiredReaders(key) then return nil end
    local others = { listLength = listLength, ourTokens = ourTokens, offsets = {}, lastExpiryMs = 0, areReaders = true }
    local ownLiveCount = 0
    for _, token in ipairs(ourTokens) do
      local offset = redis.pcall('hget', offsetsKey(key), token)
      local entry = offset and redis.pcall('getrange', key, offset, offset + #token + 13) or ''
      if string.sub(entry, 1, #token) == token then
        local expiryMs = tonumber(string.sub(entry, #token + 2))
        others.offsets[token] = offset
        others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs)
        if expiryMs > now then ownLiveCount = ownLiveCount + 1 end
      end
    end
    local latest = redis.pcall('zrange', expiriesKey(key), -1 - ownLiveCount, -1, 'WITHSCORES')
    local lastRank = redis.pcall('zrank', expiriesKey(key), latest[#latest - 1] or '')
    if type(lastRank) ~= 'number' then return nil end
    others.count = lastRank + 1 - ownLiveCount
    for i = 1, #latest, 2 do
      if not others.offsets[latest[i]] then others.lastExpiryMs = tonumber(latest[i + 1]) end
    end
    return others
  end
  local function fingerprintReaders(key, others)
    if others.offsets then return others.count .. ' ' .. (redis.pcall('hget', offsetsKey(key), 'name') or '') end
    local sum, commaAt = 0, others.count > 0 and 0
    while commaAt do
      sum = sum + numericHolderId(others.text, commaAt + 1)
      commaAt = string.find(others.text, ',', commaAt + 1, true)
    end
    return others.count .. ' ' .. sum
  end
  return '', '', fingerprintReaders(key, othersInIndex(key, {}) or othersInList(value, {})), true
end
failOnReplica(key)
local holderId, owner, fingerprint, willNotify = describeHolder(key, value)
local position = -1
if waiterId then
  local function queueKey(key)
    local permitAt = string.find(key, ' redlock:place:', 1, true)
    return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
  end
  local function keepaliveKey(key, waiterId)
    return queueKey(key) .. ' ' .. waiterId
  end
  local function channelName(waiterId)
    return 'redlock:free:' .. string.sub(waiterId, 1, 12)
  end
  local function isSubscribed(waiterId)
    local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
    return reply.err ~= nil or reply[2] > 0
  end
  local function enqueue(key, waiterId, waitedMs, queueTtlMs)
    local queue = queueKey(key)
    local time = redis.pcall('time')
    if time.err then return -1 end
    local startedMicros = string.format('%.0f', time[1] * 1000000 + time[2] - tonumber(waitedMs) * 1000)
    local currentTtlMs = redis.pcall('pttl', queue)
    if type(currentTtlMs) == 'table' then return -1 end
    if currentTtlMs < tonumber(queueTtlMs) and type(redis.pcall('pexpire', queue, queueTtlMs)) == 'table' then
      return -1
    end
    local added = redis.pcall('zadd', queue, startedMicros, waiterId)
    if type(added) == 'table' then return -1 end
    local isNewQueue = currentTtlMs == -2
    if isNewQueue then redis.pcall('pexpire', queue, queueTtlMs) end
    local subscribed = isSubscribed(waiterId)
    redis.pcall('set', keepaliveKey(key, waiterId), subscribed and queueTtlMs or '', 'PX', queueTtlMs)
    local position = redis.pcall('zrank', queue, waiterId)
    if type(position) ~= 'number' then return -1 end
    if position >= 100 then
      local predecessor = redis.pcall('zrange', queue, position - 1, position - 1)[1]
      if predecessor and not isSubscribed(predecessor) then redis.pcall('zrem', queue, predecessor) end
    end
    if not subscribed then return -1 end
    if added == 1 and position > 0 then return position end
    local canPop = not redis.pcall('zpopmin', queue, 0).err
    local canPublish = type(redis.pcall('publish', 'redlock:free:', '')) ~= 'table'
    return canPop and canPublish and position or -1
  end
  position = enqueue(key, waiterId, waitedMs, queueTtlMs)
end
return { 'taken', redis.call('pttl', key), willNotify and position or -1, holderId, owner, fingerprint }
`,
  acquirePermit: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local proof = table.remove(ARGV)
local membershipField = string.sub(proof, 1, 13)
local admission = string.sub(proof, 13 + 1, 33)
if #proof > 33 then
  local function checkSameServer(replicationId)
    local info = redis.pcall('info', 'replication')
    if type(info) == 'string' and not string.find(info, 'master_replid:' .. replicationId, 1, true) then
      return { err = 'REPLACED' .. ' the server now has the data of another server' }
    end
    return nil
  end
  local failure = checkSameServer(string.sub(proof, 33 + 1))
  if failure then return failure end
end
if proof ~= '' then
  local stored = redis.call('hget', 'redlock:guard', membershipField)
  if stored ~= admission then
    local function refuseProof(stored, presented)
      if stored and string.sub(stored, 1, 12) == string.sub(presented, 1, 12) then
        return { err = 'OUTDATED' .. ' the crash vector has changed' }
      end
      return { 'not-admitted' }
    end
    return refuseProof(stored, admission)
  end
end
local function readLockKey(key)
  local value = redis.pcall('get', key)
  if type(value) ~= 'table' then return value end
  if not string.find(value.err, 'WRONGTYPE', 1, true) then return false, value end
  return false, { 'foreign', key, redis.call('type', key).ok }
end
local key = KEYS[1]
local token, ttlMs, fencingToken, waiterId, waitedMs, queueTtlMs, mustYield, takesAnyReservation = unpack(ARGV)
local value, failure = readLockKey(key)
if failure then return failure end
local hasYielded = false
if not value and mustYield == '1' then
  local function queueKey(key)
    local permitAt = string.find(key, ' redlock:place:', 1, true)
    return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
  end
  local function keepaliveKey(key, waiterId)
    return queueKey(key) .. ' ' .. waiterId
  end
  local function yieldToEarlierWaiter(key, waiterId, waitedMs, isPermit)
    local head = redis.pcall('zrange', queueKey(key), 0, 16 - 1, 'WITHSCORES')
    if not head[1] or head[1] == waiterId then return false end
    local time = redis.pcall('time')
    if time.err then return false end
    local startedMicros = time[1] * 1000000 + time[2] - tonumber(waitedMs) * 1000
    local function channelName(waiterId)
      return 'redlock:free:' .. string.sub(waiterId, 1, 12)
    end
    local function isSubscribed(waiterId)
      local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
      return reply.err ~= nil or reply[2] > 0
    end
    local function isPermitWaiter(waiterId)
      return string.sub(waiterId, 12 + 1, 12 + 1) == '='
    end
    local function waiterAliveMs(key, waiterId, callerWaitedMs)
      if string.sub(waiterId, 1, 1) ~= '+' then
        return isSubscribed(waiterId) and 10000 - tonumber(callerWaitedMs or 0) or 0
      end
      local keepalive = redis.pcall('get', keepaliveKey(key, waiterId))
      local isAlive = keepalive == '' or keepalive and isSubscribed(waiterId)
      return isAlive and redis.pcall('pttl', keepaliveKey(key, waiterId)) or 0
    end
    local function dequeue(key, waiterId)
      redis.pcall('zrem', queueKey(key), waiterId)
      redis.pcall('del', keepaliveKey(key, waiterId))
    end
    local function notify(waiterId, key, prefix)
      if not isSubscribed(waiterId) then return false end
      local message = prefix .. string.sub(waiterId, 12 + 1) .. ':' .. key
      local receivers = redis.pcall('publish', channelName(waiterId), message)
      if type(receivers) == 'table' then return nil end
      return receivers > 0
    end
    local function reserveForNextWaiter(key)
      for _ = 1, 1000 do
        local waiterId = redis.pcall('zpopmin', queueKey(key))[1]
        if not waiterId then return end
        local delivered = notify(waiterId, key, '')
        if delivered == nil then return end
        if delivered then
          redis.pcall('set', key, 'next:' .. waiterId, 'PX', 250, 'NX')
          local runnerUp = redis.pcall('zrange', queueKey(key), 0, 0)[1]
          local keepaliveTtlMs = runnerUp and tonumber(redis.pcall('get', keepaliveKey(key, runnerUp)) or '')
          if keepaliveTtlMs and keepaliveTtlMs > 1500 then notify(runnerUp, key, '!') end
          return
        end
      end
    end
    for i = 1, #head, 2 do
      local otherId, otherStartedMicros = head[i], tonumber(head[i + 1])
      if otherId == waiterId or otherStartedMicros >= startedMicros then return false end
      if isPermitWaiter(otherId) ~= isPermit then return false end
      if isSubscribed(otherId) and waiterAliveMs(key, otherId, waitedMs) > 0 then
        for skipped = 1, i - 2, 2 do dequeue(key, head[skipped]) end
        reserveForNextWaiter(key)
        return redis.pcall('exists', key) == 1
      end
    end
    return false
  end
  local function permitKeyPrefix(key)
    local _, infixEnd = string.find(key, ' redlock:place:', 1, true)
    return string.sub(key, 1, infixEnd)
  end
  local function permitNumberOf(key)
    return tonumber(string.sub(key, #permitKeyPrefix(key) + 1))
  end
  local function permitCountOf(token)
    if string.sub(token, 14 + 1, 14 + 1) ~= '8' then return nil end
    local countMinusOne = tonumber(string.sub(token, 14 + 2, 14 + 4))
    return countMinusOne and countMinusOne + 1
  end
  local function isReservation(value)
    return string.sub(value, 1, #'next:') == 'next:'
  end
  local firstHolder = redis.pcall('get', permitKeyPrefix(key) .. 1)
  local theirCount = type(firstHolder) == 'string' and not isReservation(firstHolder) and permitCountOf(firstHolder)
  local isKnownToOthers = not theirCount or theirCount >= permitNumberOf(key)
  hasYielded = isKnownToOthers and yieldToEarlierWaiter(key, waiterId, waitedMs, true)
end
local isReservedForUs = waiterId and value == 'next:' .. waiterId
  or takesAnyReservation == '1' and value and string.sub(value, 1, #'next:') == 'next:'
local isOurs = value == token
if not value and not hasYielded or isOurs or isReservedForUs then
  local function grant(keys, token, ttlMs, isOurs, fencingToken, waiterId)
    local reply, failure = #keys, nil
    for i = 1, #keys do
      if isOurs then
        local remainingMs = redis.pcall('pttl', keys[i])
        if type(remainingMs) ~= 'number' or remainingMs < tonumber(ttlMs) then redis.pcall('pexpire', keys[i], ttlMs) end
      elseif not failure then
        local result = redis.pcall('set', keys[i], token, 'PX', ttlMs)
        failure = result.err and result
      end
    end
    if not failure and fencingToken and fencingToken ~= '' then
      local function proposeFencingToken(proposal, keyCount)
        local highest = redis.call('hget', 'redlock:guard', 'highest') or '0'
        local time = redis.call('time')
        local nowMicros = time[1] * 1000000 + time[2]
        local limit = math.max(tonumber(highest) + 1000000, nowMicros + 60000000)
        if tonumber(proposal) <= tonumber(highest) or tonumber(proposal) > limit then
          return { keyCount, 'refused', highest }
        end
        redis.call('hset', 'redlock:guard', 'highest', proposal)
        return { keyCount, 'accepted' }
      end
      local function errorReply(caught)
        return type(caught) == 'table' and caught or { err = caught }
      end
      local succeeded, result = pcall(proposeFencingToken, fencingToken, #keys)
      if succeeded then reply = result else failure = errorReply(result) end
    end
    if failure then
      for _, key in ipairs(keys) do
        if not isOurs and redis.pcall('get', key) == token then redis.pcall('del', key) end
      end
      return failure
    end
    if waiterId then
      local function queueKey(key)
        local permitAt = string.find(key, ' redlock:place:', 1, true)
        return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
      end
      local function keepaliveKey(key, waiterId)
        return queueKey(key) .. ' ' .. waiterId
      end
      local function dequeue(key, waiterId)
        redis.pcall('zrem', queueKey(key), waiterId)
        redis.pcall('del', keepaliveKey(key, waiterId))
      end
      for _, key in ipairs(keys) do dequeue(key, waiterId) end
    end
    return reply
  end
  return grant(KEYS, token, ttlMs, isOurs, fencingToken, waiterId)
end
local function failOnReplica(takenKey)
  local reply = redis.pcall('set', takenKey, '', 'PX', 1, 'NX')
  if type(reply) == 'table' and string.find(reply.err or '', 'READONLY', 1, true) then
    redis.call('set', takenKey, '', 'PX', 1, 'NX')
  end
end
local function isReaderToken(text, start)
  local kindAt = (start or 1) + 14
  return string.sub(text, kindAt, kindAt + 4 - 1) == '8fff'
end
local function permitCountOf(token)
  if string.sub(token, 14 + 1, 14 + 1) ~= '8' then return nil end
  local countMinusOne = tonumber(string.sub(token, 14 + 2, 14 + 4))
  return countMinusOne and countMinusOne + 1
end
local function startsLikeToken(value)
  return string.sub(value, 9, 9) == '-' and string.sub(value, 24, 24) == '-'
    and string.sub(value, 36 + 1, 36 + 1) == ' '
end
local function isToken(value)
  local length = #value
  if length > 158 or length <= 36 + 1 + 21 then return false end
  local timestampAt = length - 21 + 1
  return startsLikeToken(value)
    and string.find(value, ' ', 36 + 2, true) == timestampAt
    and string.sub(value, timestampAt + 11, timestampAt + 11) == 'T'
    and string.sub(value, length) == 'Z'
end
local function holderIdOf(token)
  return string.sub(token, 1, 8)
end
local function publicPartOf(token)
  return string.sub(token, 36 + 1)
end
local function isReservation(value)
  return string.sub(value, 1, #'next:') == 'next:'
end
local function describeHolder(key, value)
  if isToken(value) then return holderIdOf(value), publicPartOf(value), nil, true end
  if isReservation(value) then return '', '', 'next:', true end
  local isReadLock = isReaderToken(value)
  if not string.find(value, '@', 1, true) then return holderIdOf(value), '', nil, isReadLock end
  if not isReadLock then return '', '', holderIdOf(value), false end
  local cachedNowMs = nil
  local function nowMs()
    if not cachedNowMs then
      local time = redis.call('time')
      cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
    end
    return cachedNowMs
  end
  local function parseEntry(list, start)
    local separatorAt = string.find(list, '@', start, true) or #list
    local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
    return expiryMs, separatorAt, separatorAt + 13 + 2
  end
  local function othersInList(list, ourTokens)
    local isOwnStart = {}
    for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end
    local others = { count = 0, lastExpiryMs = 0, areReaders = true }
    local now, runs, runStart, start = nowMs(), {}, 1, 1
    while start <= #list do
      local expiryMs, _, nextStart = parseEntry(list, start)
      if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
      if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end
      if isOwnStart[start] or expiryMs <= now then
        if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
        runStart = nextStart
      else
        others.count = others.count + 1
        if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
      end
      start = nextStart
    end
    if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
    others.text = table.concat(runs, ',')
    return others
  end
  local function numericHolderId(text, start)
    return tonumber(string.sub(text, start, start + 8 - 1), 16) or 0
  end
  local function expiriesKey(key)
    return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
  end
  local function offsetsKey(key)
    return 'redlock:waiting:' .. expiriesKey(key)
  end
  local function deleteIndex(key)
    redis.pcall('del', expiriesKey(key))
    redis.pcall('del', offsetsKey(key))
  end
  local function dropExpiredReaders(key)
    local earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
    while earliest[2] and tonumber(earliest[2]) <= nowMs() do
      if redis.pcall('zpopmin', expiriesKey(key)).err then return false end
      earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
    end
    return true
  end
  local function othersInIndex(key, ourTokens)
    local header = redis.pcall('getrange', key, 8, 8 + #'-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' - 1)
    if header ~= '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' then return nil end
    local listLength = redis.pcall('setrange', key, 0, '')
    local maxLength = redis.pcall('hget', offsetsKey(key), 'longest')
    if type(listLength) ~= 'number' or type(maxLength) ~= 'string' then return nil end
    if listLength > tonumber(maxLength) then
      deleteIndex(key)
      return nil
    end
    local now = nowMs()
    if not dropExpiredReaders(key) then return nil end
    local others = { listLength = listLength, ourTokens = ourTokens, offsets = {}, lastExpiryMs = 0, areReaders = true }
    local ownLiveCount = 0
    for _, token in ipairs(ourTokens) do
      local offset = redis.pcall('hget', offsetsKey(key), token)
      local entry = offset and redis.pcall('getrange', key, offset, offset + #token + 13) or ''
      if string.sub(entry, 1, #token) == token then
        local expiryMs = tonumber(string.sub(entry, #token + 2))
        others.offsets[token] = offset
        others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs)
        if expiryMs > now then ownLiveCount = ownLiveCount + 1 end
      end
    end
    local latest = redis.pcall('zrange', expiriesKey(key), -1 - ownLiveCount, -1, 'WITHSCORES')
    local lastRank = redis.pcall('zrank', expiriesKey(key), latest[#latest - 1] or '')
    if type(lastRank) ~= 'number' then return nil end
    others.count = lastRank + 1 - ownLiveCount
    for i = 1, #latest, 2 do
      if not others.offsets[latest[i]] then others.lastExpiryMs = tonumber(latest[i + 1]) end
    end
    return others
  end
  local function fingerprintReaders(key, others)
    if others.offsets then return others.count .. ' ' .. (redis.pcall('hget', offsetsKey(key), 'name') or '') end
    local sum, commaAt = 0, others.count > 0 and 0
    while commaAt do
      sum = sum + numericHolderId(others.text, commaAt + 1)
      commaAt = string.find(others.text, ',', commaAt + 1, true)
    end
    return others.count .. ' ' .. sum
  end
  return '', '', fingerprintReaders(key, othersInIndex(key, {}) or othersInList(value, {})), true
end
local function permitKeyPrefix(key)
  local _, infixEnd = string.find(key, ' redlock:place:', 1, true)
  return string.sub(key, 1, infixEnd)
end
local function permitNumberOf(key)
  return tonumber(string.sub(key, #permitKeyPrefix(key) + 1))
end
local function searchPermits(key, permitCount)
  local prefix, requested = permitKeyPrefix(key), permitNumberOf(key)
  local function permitAt(distance)
    return (requested + distance - 1) % permitCount + 1
  end
  local function areAllTaken(first, last)
    local keys = {}
    for distance = first, last do table.insert(keys, prefix .. permitAt(distance)) end
    local takenCount = redis.pcall('exists', unpack(keys))
    if type(takenCount) == 'number' then return takenCount == #keys end
    for _, permitKey in ipairs(keys) do
      if redis.call('exists', permitKey) == 0 then return false end
    end
    return true
  end
  local function describeHolders()
    local remainingMs, otherPermitCount, fingerprint, hasReservation = -1, permitCount, '', false
    for distance = 0, (permitCount < 50 and permitCount or 50) - 1 do
      local permitKey = prefix .. permitAt(distance)
      local ttlMs, value = redis.call('pttl', permitKey), redis.pcall('get', permitKey)
      if type(value) == 'string' and isReservation(value) then
        hasReservation = true
      elseif type(value) == 'string' then
        if ttlMs >= 0 and (remainingMs < 0 or ttlMs < remainingMs) then remainingMs = ttlMs end
        if otherPermitCount == permitCount then otherPermitCount = permitCountOf(value) or permitCount end
        fingerprint = fingerprint .. string.sub(value, 1, 4)
      end
    end
    return remainingMs, otherPermitCount, hasReservation and 'next:' or fingerprint
  end
  local first, last = 0, 0
  while areAllTaken(first, last) do
    if last == permitCount - 1 then return nil, describeHolders() end
    first = last + 1
    last = 2 * last + 2
    if last > permitCount - 1 then last = permitCount - 1 end
  end
  while first < last do
    local middle = math.floor((first + last) / 2)
    if areAllTaken(first, middle) then first = middle + 1 else last = middle end
  end
  return permitAt(first)
end
local function findPermit(key, permitCount)
  if permitCount <= 50 then return searchPermits(key, permitCount) end
  local cachedNowMs = nil
  local function nowMs()
    if not cachedNowMs then
      local time = redis.call('time')
      cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
    end
    return cachedNowMs
  end
  local function queueKey(key)
    local permitAt = string.find(key, ' redlock:place:', 1, true)
    return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
  end
  local function freePermitsKey(key)
    return 'redlock:waiting:' .. queueKey(key)
  end
  local function exhaustedKey(key, permitCount)
    return 'redlock:waiting:' .. permitKeyPrefix(key) .. 'none' .. permitCount
  end
  local function findHintedPermit(key, permitCount)
    for _ = 1, 50 do
      local hinted = redis.pcall('zrange', freePermitsKey(key), 0, 16 - 1)
      if #hinted == 0 then return nil end
      local permit = hinted[permitNumberOf(key) % #hinted + 1]
      if tonumber(permit) <= permitCount and redis.call('exists', permitKeyPrefix(key) .. permit) == 0 then
        return tonumber(permit)
      end
      if redis.pcall('zrem', freePermitsKey(key), permit) ~= 1 then return nil end
    end
    return nil
  end
  local now = nowMs()
  local hinted = findHintedPermit(key, permitCount)
  if hinted then return hinted end
  local exhausted = redis.pcall('get', exhaustedKey(key, permitCount))
  local firstExpiryMs, hintedCount = string.match(type(exhausted) == 'string' and exhausted or '', '^(%d+) (%d+)$')
  if firstExpiryMs then return nil, firstExpiryMs - now, tonumber(hintedCount) end
  local free, remainingMs, otherPermitCount = searchPermits(key, permitCount)
  if remainingMs and remainingMs > 0 then
    local hint = string.format('%.0f %d', now + remainingMs, otherPermitCount)
    redis.pcall('set', exhaustedKey(key, permitCount), hint, 'PX', math.min(remainingMs, 50))
  end
  return free, remainingMs, otherPermitCount
end
if value then failOnReplica(key) end
local permitCount = permitCountOf(token)
local holderId, owner, keyFingerprint, willNotify = describeHolder(key, value or 'next:')
local freePermit, remainingMs, otherPermitCount, holdersFingerprint = findPermit(key, permitCount)
if freePermit then
  return { 'taken', 0, -1, holderId, owner, hasYielded and '', permitCount, freePermit }
end
local fingerprint = holdersFingerprint or keyFingerprint or false
if hasYielded then
  fingerprint = ''
  if remainingMs < 0 or remainingMs > 250 then remainingMs = 250 end
elseif redis.call('pttl', key) == -1 then
  remainingMs = -1
end
local position = -1
if waiterId then
  local function queueKey(key)
    local permitAt = string.find(key, ' redlock:place:', 1, true)
    return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
  end
  local function keepaliveKey(key, waiterId)
    return queueKey(key) .. ' ' .. waiterId
  end
  local function channelName(waiterId)
    return 'redlock:free:' .. string.sub(waiterId, 1, 12)
  end
  local function isSubscribed(waiterId)
    local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
    return reply.err ~= nil or reply[2] > 0
  end
  local function enqueue(key, waiterId, waitedMs, queueTtlMs)
    local queue = queueKey(key)
    local time = redis.pcall('time')
    if time.err then return -1 end
    local startedMicros = string.format('%.0f', time[1] * 1000000 + time[2] - tonumber(waitedMs) * 1000)
    local currentTtlMs = redis.pcall('pttl', queue)
    if type(currentTtlMs) == 'table' then return -1 end
    if currentTtlMs < tonumber(queueTtlMs) and type(redis.pcall('pexpire', queue, queueTtlMs)) == 'table' then
      return -1
    end
    local added = redis.pcall('zadd', queue, startedMicros, waiterId)
    if type(added) == 'table' then return -1 end
    local isNewQueue = currentTtlMs == -2
    if isNewQueue then redis.pcall('pexpire', queue, queueTtlMs) end
    local subscribed = isSubscribed(waiterId)
    redis.pcall('set', keepaliveKey(key, waiterId), subscribed and queueTtlMs or '', 'PX', queueTtlMs)
    local position = redis.pcall('zrank', queue, waiterId)
    if type(position) ~= 'number' then return -1 end
    if position >= 100 then
      local predecessor = redis.pcall('zrange', queue, position - 1, position - 1)[1]
      if predecessor and not isSubscribed(predecessor) then redis.pcall('zrem', queue, predecessor) end
    end
    if not subscribed then return -1 end
    if added == 1 and position > 0 then return position end
    local canPop = not redis.pcall('zpopmin', queue, 0).err
    local canPublish = type(redis.pcall('publish', 'redlock:free:', '')) ~= 'table'
    return canPop and canPublish and position or -1
  end
  position = enqueue(key, waiterId, waitedMs, queueTtlMs)
end
return { 'taken', remainingMs, willNotify and position or -1, holderId, owner, fingerprint, otherPermitCount }
`,
  acquireReader: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local proof = table.remove(ARGV)
local membershipField = string.sub(proof, 1, 13)
local admission = string.sub(proof, 13 + 1, 33)
if #proof > 33 then
  local function checkSameServer(replicationId)
    local info = redis.pcall('info', 'replication')
    if type(info) == 'string' and not string.find(info, 'master_replid:' .. replicationId, 1, true) then
      return { err = 'REPLACED' .. ' the server now has the data of another server' }
    end
    return nil
  end
  local failure = checkSameServer(string.sub(proof, 33 + 1))
  if failure then return failure end
end
if proof ~= '' then
  local stored = redis.call('hget', 'redlock:guard', membershipField)
  if stored ~= admission then
    local function refuseProof(stored, presented)
      if stored and string.sub(stored, 1, 12) == string.sub(presented, 1, 12) then
        return { err = 'OUTDATED' .. ' the crash vector has changed' }
      end
      return { 'not-admitted' }
    end
    return refuseProof(stored, admission)
  end
end
local function readLockKey(key)
  local value = redis.pcall('get', key)
  if type(value) ~= 'table' then return value end
  if not string.find(value.err, 'WRONGTYPE', 1, true) then return false, value end
  return false, { 'foreign', key, redis.call('type', key).ok }
end
local cachedNowMs = nil
local function nowMs()
  if not cachedNowMs then
    local time = redis.call('time')
    cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
  end
  return cachedNowMs
end
local function isReaderToken(text, start)
  local kindAt = (start or 1) + 14
  return string.sub(text, kindAt, kindAt + 4 - 1) == '8fff'
end
local function startsLikeToken(value)
  return string.sub(value, 9, 9) == '-' and string.sub(value, 24, 24) == '-'
    and string.sub(value, 36 + 1, 36 + 1) == ' '
end
local function isToken(value)
  local length = #value
  if length > 158 or length <= 36 + 1 + 21 then return false end
  local timestampAt = length - 21 + 1
  return startsLikeToken(value)
    and string.find(value, ' ', 36 + 2, true) == timestampAt
    and string.sub(value, timestampAt + 11, timestampAt + 11) == 'T'
    and string.sub(value, length) == 'Z'
end
local function holderIdOf(token)
  return string.sub(token, 1, 8)
end
local function publicPartOf(token)
  return string.sub(token, 36 + 1)
end
local function isReservation(value)
  return string.sub(value, 1, #'next:') == 'next:'
end
local function listEntry(token, expiryMs)
  return token .. '@' .. string.format('%.0f', expiryMs)
end
local function parseEntry(list, start)
  local separatorAt = string.find(list, '@', start, true) or #list
  local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
  return expiryMs, separatorAt, separatorAt + 13 + 2
end
local function isTokenList(value)
  local expiryMs, separatorAt = parseEntry(value, 1)
  return expiryMs > 0 and isToken(string.sub(value, 1, separatorAt - 1))
end
local function othersInList(list, ourTokens)
  local isOwnStart = {}
  for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end
  local others = { count = 0, lastExpiryMs = 0, areReaders = true }
  local now, runs, runStart, start = nowMs(), {}, 1, 1
  while start <= #list do
    local expiryMs, _, nextStart = parseEntry(list, start)
    if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
    if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end
    if isOwnStart[start] or expiryMs <= now then
      if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
      runStart = nextStart
    else
      others.count = others.count + 1
      if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
    end
    start = nextStart
  end
  if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
  others.text = table.concat(runs, ',')
  return others
end
local function numericHolderId(text, start)
  return tonumber(string.sub(text, start, start + 8 - 1), 16) or 0
end
local function expiriesKey(key)
  return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
end
local function offsetsKey(key)
  return 'redlock:waiting:' .. expiriesKey(key)
end
local function deleteIndex(key)
  redis.pcall('del', expiriesKey(key))
  redis.pcall('del', offsetsKey(key))
end
local function invalidateIndex(key)
  redis.call('setrange', key, 8 + 1, '1')
end
local function dropExpiredReaders(key)
  local earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
  while earliest[2] and tonumber(earliest[2]) <= nowMs() do
    if redis.pcall('zpopmin', expiriesKey(key)).err then return false end
    earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
  end
  return true
end
local function othersInIndex(key, ourTokens)
  local header = redis.pcall('getrange', key, 8, 8 + #'-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' - 1)
  if header ~= '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' then return nil end
  local listLength = redis.pcall('setrange', key, 0, '')
  local maxLength = redis.pcall('hget', offsetsKey(key), 'longest')
  if type(listLength) ~= 'number' or type(maxLength) ~= 'string' then return nil end
  if listLength > tonumber(maxLength) then
    deleteIndex(key)
    return nil
  end
  local now = nowMs()
  if not dropExpiredReaders(key) then return nil end
  local others = { listLength = listLength, ourTokens = ourTokens, offsets = {}, lastExpiryMs = 0, areReaders = true }
  local ownLiveCount = 0
  for _, token in ipairs(ourTokens) do
    local offset = redis.pcall('hget', offsetsKey(key), token)
    local entry = offset and redis.pcall('getrange', key, offset, offset + #token + 13) or ''
    if string.sub(entry, 1, #token) == token then
      local expiryMs = tonumber(string.sub(entry, #token + 2))
      others.offsets[token] = offset
      others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs)
      if expiryMs > now then ownLiveCount = ownLiveCount + 1 end
    end
  end
  local latest = redis.pcall('zrange', expiriesKey(key), -1 - ownLiveCount, -1, 'WITHSCORES')
  local lastRank = redis.pcall('zrank', expiriesKey(key), latest[#latest - 1] or '')
  if type(lastRank) ~= 'number' then return nil end
  others.count = lastRank + 1 - ownLiveCount
  for i = 1, #latest, 2 do
    if not others.offsets[latest[i]] then others.lastExpiryMs = tonumber(latest[i + 1]) end
  end
  return others
end
local function updateIndexedList(key, others, token, expiryMs, ttlMs)
  local isComplete = true
  local function updateIndex(...)
    isComplete = type(redis.pcall(...)) == 'number' and isComplete
  end
  if token then
    redis.call('setrange', key, others.listLength, ',' .. listEntry(token, expiryMs))
    updateIndex('zadd', expiriesKey(key), expiryMs, token)
    updateIndex('hset', offsetsKey(key), token, others.listLength + 1)
    if not others.ownExpiryMs then updateIndex('hset', offsetsKey(key), 'name', numericHolderId(token, 1)) end
  end
  for _, ownToken in ipairs(others.ourTokens) do
    local offset = others.offsets[ownToken]
    if offset then
      redis.call('setrange', key, offset + 36 - #'000000000000', '000000000000')
      redis.call('setrange', key, offset + #ownToken + 1, '1000000000000')
      if ownToken ~= token then updateIndex('zrem', expiriesKey(key), ownToken) end
    end
  end
  updateIndex('pexpire', expiriesKey(key), ttlMs)
  updateIndex('pexpire', offsetsKey(key), ttlMs)
  if not isComplete then invalidateIndex(key) end
end
local function mayBuildIndex(key)
  local builtMs = redis.pcall('hget', offsetsKey(key), 'made')
  if type(builtMs) == 'table' or builtMs and nowMs() - builtMs < 10000 then return false end
  return type(redis.pcall('setrange', key, 0, '')) == 'number'
end
local function writeIndexedList(key, entries, ttlMs)
  local header = holderIdOf(entries) .. '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' .. ','
  local list = header .. entries
  redis.call('set', key, list, 'PX', ttlMs)
  local expiries, offsets = expiriesKey(key), offsetsKey(key)
  deleteIndex(key)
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
local function writeHolders(key, others, token, expiryMs)
  local remainingMs = math.max(others.lastExpiryMs, expiryMs or 0) - nowMs()
  if remainingMs <= 0 then return redis.call('del', key) end
  local ttlMs = string.format('%.0f', remainingMs)
  if others.offsets then
    if redis.pcall('pexpire', key, ttlMs) == 1 then return updateIndexedList(key, others, token, expiryMs, ttlMs) end
    others = othersInList(redis.call('get', key), others.ourTokens)
  end
  local value = others.text
  if token then value = value .. (value == '' and '' or ',') .. listEntry(token, expiryMs) end
  if not string.find(value, ',', 1, true) then value = string.sub(value, 1, string.find(value, '@', 1, true) - 1) end
  if #value >= 2000 and others.areReaders and mayBuildIndex(key) then
    return writeIndexedList(key, value, ttlMs)
  end
  return redis.call('set', key, value, 'PX', ttlMs)
end
local function queueKey(key)
  local permitAt = string.find(key, ' redlock:place:', 1, true)
  return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
end
local function keepaliveKey(key, waiterId)
  return queueKey(key) .. ' ' .. waiterId
end
local key = KEYS[1]
local token, ttlMs, fencingToken, waiterId, waitedMs, queueTtlMs = unpack(ARGV)
local others = othersInIndex(key, { token })
local value, isReservedForUs, hasOneHolder = false, false, false
if not others then
  local stored, failure = readLockKey(key)
  if failure then return failure end
  isReservedForUs = waiterId and stored == 'next:' .. waiterId
  value = not isReservedForUs and stored
  hasOneHolder = value and isToken(value)
  local keyTtlMs = hasOneHolder and redis.call('pttl', key)
  local list = keyTtlMs and keyTtlMs >= 0 and listEntry(value, nowMs() + keyTtlMs) or value or ''
  local isList = isTokenList(list)
  others = othersInList(isList and list or '', { token })
  if value and not isList then others.areReaders = false end
end
local writerAliveMs = 0
if not isReservedForUs and redis.pcall('exists', queueKey(key)) ~= 0 then
  local function channelName(waiterId)
    return 'redlock:free:' .. string.sub(waiterId, 1, 12)
  end
  local function isSubscribed(waiterId)
    local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
    return reply.err ~= nil or reply[2] > 0
  end
  local function isReaderWaiter(waiterId)
    return string.sub(waiterId, 12 + 1, 12 + 1) == '~'
  end
  local function isPermitWaiter(waiterId)
    return string.sub(waiterId, 12 + 1, 12 + 1) == '='
  end
  local function isWriterWaiter(waiterId)
    return not isReaderWaiter(waiterId) and not isPermitWaiter(waiterId)
  end
  local function waiterAliveMs(key, waiterId, callerWaitedMs)
    if string.sub(waiterId, 1, 1) ~= '+' then
      return isSubscribed(waiterId) and 10000 - tonumber(callerWaitedMs or 0) or 0
    end
    local keepalive = redis.pcall('get', keepaliveKey(key, waiterId))
    local isAlive = keepalive == '' or keepalive and isSubscribed(waiterId)
    return isAlive and redis.pcall('pttl', keepaliveKey(key, waiterId)) or 0
  end
  local function earlierWriterAliveMs(key, waiterId, waitedMs)
    local from, batchSize = 0, 4
    while from < 1000 do
      local batch = redis.pcall('zrange', queueKey(key), from, from + batchSize - 1)
      for _, otherId in ipairs(batch) do
        if otherId == waiterId then return 0 end
        local aliveMs = isWriterWaiter(otherId) and waiterAliveMs(key, otherId, waitedMs) or 0
        if aliveMs > 0 then return aliveMs end
      end
      if #batch < batchSize then return 0 end
      from = from + batchSize
      batchSize = 2 * batchSize
    end
    return 0
  end
  writerAliveMs = earlierWriterAliveMs(key, waiterId, waitedMs)
end
local position = -1
if waiterId and (not others.areReaders or writerAliveMs > 0) then
  local function channelName(waiterId)
    return 'redlock:free:' .. string.sub(waiterId, 1, 12)
  end
  local function isSubscribed(waiterId)
    local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
    return reply.err ~= nil or reply[2] > 0
  end
  local function enqueue(key, waiterId, waitedMs, queueTtlMs)
    local queue = queueKey(key)
    local time = redis.pcall('time')
    if time.err then return -1 end
    local startedMicros = string.format('%.0f', time[1] * 1000000 + time[2] - tonumber(waitedMs) * 1000)
    local currentTtlMs = redis.pcall('pttl', queue)
    if type(currentTtlMs) == 'table' then return -1 end
    if currentTtlMs < tonumber(queueTtlMs) and type(redis.pcall('pexpire', queue, queueTtlMs)) == 'table' then
      return -1
    end
    local added = redis.pcall('zadd', queue, startedMicros, waiterId)
    if type(added) == 'table' then return -1 end
    local isNewQueue = currentTtlMs == -2
    if isNewQueue then redis.pcall('pexpire', queue, queueTtlMs) end
    local subscribed = isSubscribed(waiterId)
    redis.pcall('set', keepaliveKey(key, waiterId), subscribed and queueTtlMs or '', 'PX', queueTtlMs)
    local position = redis.pcall('zrank', queue, waiterId)
    if type(position) ~= 'number' then return -1 end
    if position >= 100 then
      local predecessor = redis.pcall('zrange', queue, position - 1, position - 1)[1]
      if predecessor and not isSubscribed(predecessor) then redis.pcall('zrem', queue, predecessor) end
    end
    if not subscribed then return -1 end
    if added == 1 and position > 0 then return position end
    local canPop = not redis.pcall('zpopmin', queue, 0).err
    local canPublish = type(redis.pcall('publish', 'redlock:free:', '')) ~= 'table'
    return canPop and canPublish and position or -1
  end
  local function isReaderWaiter(waiterId)
    return string.sub(waiterId, 12 + 1, 12 + 1) == '~'
  end
  local function isPermitWaiter(waiterId)
    return string.sub(waiterId, 12 + 1, 12 + 1) == '='
  end
  local function isWriterWaiter(waiterId)
    return not isReaderWaiter(waiterId) and not isPermitWaiter(waiterId)
  end
  local function waiterAliveMs(key, waiterId, callerWaitedMs)
    if string.sub(waiterId, 1, 1) ~= '+' then
      return isSubscribed(waiterId) and 10000 - tonumber(callerWaitedMs or 0) or 0
    end
    local keepalive = redis.pcall('get', keepaliveKey(key, waiterId))
    local isAlive = keepalive == '' or keepalive and isSubscribed(waiterId)
    return isAlive and redis.pcall('pttl', keepaliveKey(key, waiterId)) or 0
  end
  local function earlierWriterAliveMs(key, waiterId, waitedMs)
    local from, batchSize = 0, 4
    while from < 1000 do
      local batch = redis.pcall('zrange', queueKey(key), from, from + batchSize - 1)
      for _, otherId in ipairs(batch) do
        if otherId == waiterId then return 0 end
        local aliveMs = isWriterWaiter(otherId) and waiterAliveMs(key, otherId, waitedMs) or 0
        if aliveMs > 0 then return aliveMs end
      end
      if #batch < batchSize then return 0 end
      from = from + batchSize
      batchSize = 2 * batchSize
    end
    return 0
  end
  position = enqueue(key, waiterId, waitedMs, queueTtlMs)
  writerAliveMs = earlierWriterAliveMs(key, waiterId, waitedMs)
end
local isOurs = others.ownExpiryMs ~= nil
if others.areReaders and (isOurs or others.count < 1000 and writerAliveMs == 0) then
  local reply = 1
  if fencingToken and fencingToken ~= '' then
    local function proposeFencingToken(proposal, keyCount)
      local highest = redis.call('hget', 'redlock:guard', 'highest') or '0'
      local time = redis.call('time')
      local nowMicros = time[1] * 1000000 + time[2]
      local limit = math.max(tonumber(highest) + 1000000, nowMicros + 60000000)
      if tonumber(proposal) <= tonumber(highest) or tonumber(proposal) > limit then
        return { keyCount, 'refused', highest }
      end
      redis.call('hset', 'redlock:guard', 'highest', proposal)
      return { keyCount, 'accepted' }
    end
    reply = proposeFencingToken(fencingToken, 1)
  end
  writeHolders(key, others, token, math.max(nowMs() + ttlMs, others.ownExpiryMs or 0))
  if waiterId then
    local function dequeue(key, waiterId)
      redis.pcall('zrem', queueKey(key), waiterId)
      redis.pcall('del', keepaliveKey(key, waiterId))
    end
    local function channelName(waiterId)
      return 'redlock:free:' .. string.sub(waiterId, 1, 12)
    end
    local function isSubscribed(waiterId)
      local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
      return reply.err ~= nil or reply[2] > 0
    end
    local function isReaderWaiter(waiterId)
      return string.sub(waiterId, 12 + 1, 12 + 1) == '~'
    end
    local function isPermitWaiter(waiterId)
      return string.sub(waiterId, 12 + 1, 12 + 1) == '='
    end
    local function isWriterWaiter(waiterId)
      return not isReaderWaiter(waiterId) and not isPermitWaiter(waiterId)
    end
    local function notify(waiterId, key, prefix)
      if not isSubscribed(waiterId) then return false end
      local message = prefix .. string.sub(waiterId, 12 + 1) .. ':' .. key
      local receivers = redis.pcall('publish', channelName(waiterId), message)
      if type(receivers) == 'table' then return nil end
      return receivers > 0
    end
    local function notifyWaitingReaders(key)
      for _, waiterId in ipairs(redis.pcall('zrange', queueKey(key), 0, 1000)) do
        if isWriterWaiter(waiterId) then return end
        if isReaderWaiter(waiterId) then notify(waiterId, key, '') end
      end
    end
    dequeue(key, waiterId)
    if others.count == 0 then notifyWaitingReaders(key) end
  end
  return reply
end
local remainingMs = redis.call('pttl', key)
local function failOnReplica(takenKey)
  local reply = redis.pcall('set', takenKey, '', 'PX', 1, 'NX')
  if type(reply) == 'table' and string.find(reply.err or '', 'READONLY', 1, true) then
    redis.call('set', takenKey, '', 'PX', 1, 'NX')
  end
end
if remainingMs ~= -2 then failOnReplica(key) end
if others.areReaders and writerAliveMs > 0 and (remainingMs < 0 or writerAliveMs < remainingMs) then
  remainingMs = writerAliveMs
end
if value and isReservation(value) then return { 'taken', remainingMs, position, '', '', 'next:' } end
if hasOneHolder then return { 'taken', remainingMs, position, holderIdOf(value), publicPartOf(value) } end
if not others.areReaders then return { 'taken', remainingMs, -1, '', '' } end
local function fingerprintReaders(key, others)
  if others.offsets then return others.count .. ' ' .. (redis.pcall('hget', offsetsKey(key), 'name') or '') end
  local sum, commaAt = 0, others.count > 0 and 0
  while commaAt do
    sum = sum + numericHolderId(others.text, commaAt + 1)
    commaAt = string.find(others.text, ',', commaAt + 1, true)
  end
  return others.count .. ' ' .. sum
end
return { 'taken', remainingMs, position, '', '', others.count > 1 and fingerprintReaders(key, others) or nil }
`,
  assignRunId: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local guardKey, newId, uptimeSeconds = KEYS[1], ARGV[1], ARGV[2]
local startedSeconds = 0
if uptimeSeconds ~= '-1' then startedSeconds = tonumber(redis.call('time')[1]) - tonumber(uptimeSeconds) end
local storedId, storedStart, format = unpack(redis.call('hmget', guardKey, 'name', 'started', 'format'))
if format and format ~= '2' then return newId end
local isSameRun = storedId and math.abs(tonumber(storedStart) - startedSeconds) <= 2
if isSameRun then return storedId end
redis.call('hset', guardKey, 'name', newId, 'started', string.format('%.0f', startedSeconds))
return newId
`,
  checkGuardWrite: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local guardKey = KEYS[1]
if redis.acl_check_cmd then return redis.acl_check_cmd('hset', guardKey, 'rights', '') and 1 or 0 end
if redis.call('exists', guardKey) == 0 then
  redis.call('del', guardKey)
  redis.call('hset', guardKey, 'rights', '')
  return redis.call('del', guardKey)
end
for _, field in ipairs({ 'format', 'name', 'highest' }) do
  local value = redis.call('hget', guardKey, field)
  if value then
    redis.call('hset', guardKey, field, value)
    return 1
  end
end
return 0
`,
  deleteOrphan: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local proof = table.remove(ARGV)
local membershipField = string.sub(proof, 1, 13)
local admission = string.sub(proof, 13 + 1, 33)
if #proof > 33 then
  local function checkSameServer(replicationId)
    local info = redis.pcall('info', 'replication')
    if type(info) == 'string' and not string.find(info, 'master_replid:' .. replicationId, 1, true) then
      return { err = 'REPLACED' .. ' the server now has the data of another server' }
    end
    return nil
  end
  local failure = checkSameServer(string.sub(proof, 33 + 1))
  if failure then return failure end
end
local copyDeadline = false
if proof ~= '' then
  local fields = redis.call('hmget', 'redlock:guard', membershipField, 'copying')
  if fields[1] ~= admission then
    local function refuseProof(stored, presented)
      if stored and string.sub(stored, 1, 12) == string.sub(presented, 1, 12) then
        return { err = 'OUTDATED' .. ' the crash vector has changed' }
      end
      return { 'not-admitted' }
    end
    return refuseProof(fields[1], admission)
  end
  copyDeadline = fields[2] ~= '' and fields[2]
end
local function isReaderToken(text, start)
  local kindAt = (start or 1) + 14
  return string.sub(text, kindAt, kindAt + 4 - 1) == '8fff'
end
local function removeToken(key, ourTokens)
  if not isReaderToken(ourTokens[1]) and redis.pcall('get', key) == ourTokens[1] then
    return true, redis.call('del', key) == 1
  end
  local cachedNowMs = nil
  local function nowMs()
    if not cachedNowMs then
      local time = redis.call('time')
      cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
    end
    return cachedNowMs
  end
  local function findLock(key, ourTokens)
    local others = nil
    if isReaderToken(ourTokens[1]) then
      local function expiriesKey(key)
        return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
      end
      local function offsetsKey(key)
        return 'redlock:waiting:' .. expiriesKey(key)
      end
      local function deleteIndex(key)
        redis.pcall('del', expiriesKey(key))
        redis.pcall('del', offsetsKey(key))
      end
      local function dropExpiredReaders(key)
        local earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
        while earliest[2] and tonumber(earliest[2]) <= nowMs() do
          if redis.pcall('zpopmin', expiriesKey(key)).err then return false end
          earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
        end
        return true
      end
      local function othersInIndex(key, ourTokens)
        local header = redis.pcall('getrange', key, 8, 8 + #'-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' - 1)
        if header ~= '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' then return nil end
        local listLength = redis.pcall('setrange', key, 0, '')
        local maxLength = redis.pcall('hget', offsetsKey(key), 'longest')
        if type(listLength) ~= 'number' or type(maxLength) ~= 'string' then return nil end
        if listLength > tonumber(maxLength) then
          deleteIndex(key)
          return nil
        end
        local now = nowMs()
        if not dropExpiredReaders(key) then return nil end
        local others = { listLength = listLength, ourTokens = ourTokens, offsets = {}, lastExpiryMs = 0, areReaders = true }
        local ownLiveCount = 0
        for _, token in ipairs(ourTokens) do
          local offset = redis.pcall('hget', offsetsKey(key), token)
          local entry = offset and redis.pcall('getrange', key, offset, offset + #token + 13) or ''
          if string.sub(entry, 1, #token) == token then
            local expiryMs = tonumber(string.sub(entry, #token + 2))
            others.offsets[token] = offset
            others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs)
            if expiryMs > now then ownLiveCount = ownLiveCount + 1 end
          end
        end
        local latest = redis.pcall('zrange', expiriesKey(key), -1 - ownLiveCount, -1, 'WITHSCORES')
        local lastRank = redis.pcall('zrank', expiriesKey(key), latest[#latest - 1] or '')
        if type(lastRank) ~= 'number' then return nil end
        others.count = lastRank + 1 - ownLiveCount
        for i = 1, #latest, 2 do
          if not others.offsets[latest[i]] then others.lastExpiryMs = tonumber(latest[i + 1]) end
        end
        return others
      end
      others = othersInIndex(key, ourTokens)
    end
    if not others then
      local value = redis.pcall('get', key)
      if value == ourTokens[1] then return 'own' end
      if type(value) == 'table' then
        if string.find(value.err, 'WRONGTYPE', 1, true) then return 'gone' end
        value = redis.call('get', key)
      end
      if not value then return 'gone' end
      for _, token in ipairs(ourTokens) do
        if value == token then return 'sole' end
      end
      local function startsLikeToken(value)
        return string.sub(value, 9, 9) == '-' and string.sub(value, 24, 24) == '-'
          and string.sub(value, 36 + 1, 36 + 1) == ' '
      end
      local function isToken(value)
        local length = #value
        if length > 158 or length <= 36 + 1 + 21 then return false end
        local timestampAt = length - 21 + 1
        return startsLikeToken(value)
          and string.find(value, ' ', 36 + 2, true) == timestampAt
          and string.sub(value, timestampAt + 11, timestampAt + 11) == 'T'
          and string.sub(value, length) == 'Z'
      end
      local function parseEntry(list, start)
        local separatorAt = string.find(list, '@', start, true) or #list
        local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
        return expiryMs, separatorAt, separatorAt + 13 + 2
      end
      local function isTokenList(value)
        local expiryMs, separatorAt = parseEntry(value, 1)
        return expiryMs > 0 and isToken(string.sub(value, 1, separatorAt - 1))
      end
      local function othersInList(list, ourTokens)
        local isOwnStart = {}
        for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end
        local others = { count = 0, lastExpiryMs = 0, areReaders = true }
        local now, runs, runStart, start = nowMs(), {}, 1, 1
        while start <= #list do
          local expiryMs, _, nextStart = parseEntry(list, start)
          if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
          if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end
          if isOwnStart[start] or expiryMs <= now then
            if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
            runStart = nextStart
          else
            others.count = others.count + 1
            if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
          end
          start = nextStart
        end
        if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
        others.text = table.concat(runs, ',')
        return others
      end
      if not isTokenList(value) then return 'gone' end
      others = othersInList(value, ourTokens)
    end
    if not others.ownExpiryMs or others.ownExpiryMs <= nowMs() then return 'gone' end
    if others.count == 0 then return 'sole' end
    return others.areReaders and 'shared' or 'unclear', others
  end
  local state, others = findLock(key, ourTokens)
  if state == 'gone' then return false, false end
  if not others then
    redis.call('del', key)
    if isReaderToken(ourTokens[1]) then
      local function expiriesKey(key)
        return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
      end
      local function offsetsKey(key)
        return 'redlock:waiting:' .. expiriesKey(key)
      end
      local function deleteIndex(key)
        redis.pcall('del', expiriesKey(key))
        redis.pcall('del', offsetsKey(key))
      end
      deleteIndex(key)
    end
    return true, true
  end
  local function holderIdOf(token)
    return string.sub(token, 1, 8)
  end
  local function listEntry(token, expiryMs)
    return token .. '@' .. string.format('%.0f', expiryMs)
  end
  local function parseEntry(list, start)
    local separatorAt = string.find(list, '@', start, true) or #list
    local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
    return expiryMs, separatorAt, separatorAt + 13 + 2
  end
  local function othersInList(list, ourTokens)
    local isOwnStart = {}
    for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end
    local others = { count = 0, lastExpiryMs = 0, areReaders = true }
    local now, runs, runStart, start = nowMs(), {}, 1, 1
    while start <= #list do
      local expiryMs, _, nextStart = parseEntry(list, start)
      if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
      if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end
      if isOwnStart[start] or expiryMs <= now then
        if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
        runStart = nextStart
      else
        others.count = others.count + 1
        if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
      end
      start = nextStart
    end
    if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
    others.text = table.concat(runs, ',')
    return others
  end
  local function numericHolderId(text, start)
    return tonumber(string.sub(text, start, start + 8 - 1), 16) or 0
  end
  local function expiriesKey(key)
    return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
  end
  local function offsetsKey(key)
    return 'redlock:waiting:' .. expiriesKey(key)
  end
  local function deleteIndex(key)
    redis.pcall('del', expiriesKey(key))
    redis.pcall('del', offsetsKey(key))
  end
  local function invalidateIndex(key)
    redis.call('setrange', key, 8 + 1, '1')
  end
  local function updateIndexedList(key, others, token, expiryMs, ttlMs)
    local isComplete = true
    local function updateIndex(...)
      isComplete = type(redis.pcall(...)) == 'number' and isComplete
    end
    if token then
      redis.call('setrange', key, others.listLength, ',' .. listEntry(token, expiryMs))
      updateIndex('zadd', expiriesKey(key), expiryMs, token)
      updateIndex('hset', offsetsKey(key), token, others.listLength + 1)
      if not others.ownExpiryMs then updateIndex('hset', offsetsKey(key), 'name', numericHolderId(token, 1)) end
    end
    for _, ownToken in ipairs(others.ourTokens) do
      local offset = others.offsets[ownToken]
      if offset then
        redis.call('setrange', key, offset + 36 - #'000000000000', '000000000000')
        redis.call('setrange', key, offset + #ownToken + 1, '1000000000000')
        if ownToken ~= token then updateIndex('zrem', expiriesKey(key), ownToken) end
      end
    end
    updateIndex('pexpire', expiriesKey(key), ttlMs)
    updateIndex('pexpire', offsetsKey(key), ttlMs)
    if not isComplete then invalidateIndex(key) end
  end
  local function mayBuildIndex(key)
    local builtMs = redis.pcall('hget', offsetsKey(key), 'made')
    if type(builtMs) == 'table' or builtMs and nowMs() - builtMs < 10000 then return false end
    return type(redis.pcall('setrange', key, 0, '')) == 'number'
  end
  local function writeIndexedList(key, entries, ttlMs)
    local header = holderIdOf(entries) .. '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' .. ','
    local list = header .. entries
    redis.call('set', key, list, 'PX', ttlMs)
    local expiries, offsets = expiriesKey(key), offsetsKey(key)
    deleteIndex(key)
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
  local function writeHolders(key, others, token, expiryMs)
    local remainingMs = math.max(others.lastExpiryMs, expiryMs or 0) - nowMs()
    if remainingMs <= 0 then return redis.call('del', key) end
    local ttlMs = string.format('%.0f', remainingMs)
    if others.offsets then
      if redis.pcall('pexpire', key, ttlMs) == 1 then return updateIndexedList(key, others, token, expiryMs, ttlMs) end
      others = othersInList(redis.call('get', key), others.ourTokens)
    end
    local value = others.text
    if token then value = value .. (value == '' and '' or ',') .. listEntry(token, expiryMs) end
    if not string.find(value, ',', 1, true) then value = string.sub(value, 1, string.find(value, '@', 1, true) - 1) end
    if #value >= 2000 and others.areReaders and mayBuildIndex(key) then
      return writeIndexedList(key, value, ttlMs)
    end
    return redis.call('set', key, value, 'PX', ttlMs)
  end
  if not pcall(writeHolders, key, others) then
    redis.pcall('pexpire', key, math.max(1, redis.call('pttl', key)))
    writeHolders(key, others)
  end
  return true, false
end
local function queueKey(key)
  local permitAt = string.find(key, ' redlock:place:', 1, true)
  return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
end
local function keepaliveKey(key, waiterId)
  return queueKey(key) .. ' ' .. waiterId
end
local function channelName(waiterId)
  return 'redlock:free:' .. string.sub(waiterId, 1, 12)
end
local function isSubscribed(waiterId)
  local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
  return reply.err ~= nil or reply[2] > 0
end
local function notify(waiterId, key, prefix)
  if not isSubscribed(waiterId) then return false end
  local message = prefix .. string.sub(waiterId, 12 + 1) .. ':' .. key
  local receivers = redis.pcall('publish', channelName(waiterId), message)
  if type(receivers) == 'table' then return nil end
  return receivers > 0
end
local function reserveForNextWaiter(key)
  for _ = 1, 1000 do
    local waiterId = redis.pcall('zpopmin', queueKey(key))[1]
    if not waiterId then return end
    local delivered = notify(waiterId, key, '')
    if delivered == nil then return end
    if delivered then
      redis.pcall('set', key, 'next:' .. waiterId, 'PX', 250, 'NX')
      local runnerUp = redis.pcall('zrange', queueKey(key), 0, 0)[1]
      local keepaliveTtlMs = runnerUp and tonumber(redis.pcall('get', keepaliveKey(key, runnerUp)) or '')
      if keepaliveTtlMs and keepaliveTtlMs > 1500 then notify(runnerUp, key, '!') end
      return
    end
  end
end
local ourTokens = { ARGV[1] }
if copyDeadline then
  local cachedNowMs = nil
  local function nowMs()
    if not cachedNowMs then
      local time = redis.call('time')
      cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
    end
    return cachedNowMs
  end
  local function tombstoneKey(key, token)
    return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key .. ' released ' .. string.sub(token, 1, 23)
  end
  local function writeTombstones(keys, tokens, incarnation, copyDeadline)
    if nowMs() >= (tonumber(copyDeadline) or 0) then
      redis.pcall('hset', 'redlock:guard', 'copying', '')
      return
    end
    local expiryMs = copyDeadline + 2000
    local ttlMs = string.format('%.0f', expiryMs - nowMs())
    redis.pcall('hset', 'redlock:guard', 'noted', string.format('%.0f', expiryMs))
    for _, key in ipairs(keys) do
      for _, token in ipairs(tokens) do redis.pcall('set', tombstoneKey(key, token), incarnation, 'PX', ttlMs) end
    end
  end
  writeTombstones(KEYS, ourTokens, string.sub(admission, 1, 12), copyDeadline)
end
local removedCount = 0
for _, key in ipairs(KEYS) do
  if removeToken(key, ourTokens) then
    removedCount = removedCount + 1
    if redis.call('exists', key) == 0 then reserveForNextWaiter(key) end
  end
end
return removedCount
`,
  deletePlainKeys: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local result = 'deleted'
for _, key in ipairs(KEYS) do
  local value = redis.call('type', key).ok == 'string' and redis.call('get', key)
  if value == ARGV[1] then
    redis.call('del', key)
  elseif value and redis.call('pttl', key) ~= -1 then
    result = 'contended'
  elseif result == 'deleted' then
    result = 'absent'
  end
end
return result
`,
  extend: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local proof = table.remove(ARGV)
local membershipField = string.sub(proof, 1, 13)
local admission = string.sub(proof, 13 + 1, 33)
if #proof > 33 then
  local function checkSameServer(replicationId)
    local info = redis.pcall('info', 'replication')
    if type(info) == 'string' and not string.find(info, 'master_replid:' .. replicationId, 1, true) then
      return { err = 'REPLACED' .. ' the server now has the data of another server' }
    end
    return nil
  end
  local failure = checkSameServer(string.sub(proof, 33 + 1))
  if failure then return failure end
end
local token, requestedTtlMs, isLeaseValid, shouldNotify = ARGV[1], tonumber(ARGV[2]), ARGV[3], ARGV[4]
local maxReplacedMs = tonumber(ARGV[5] or '')
local ourTokens = { token }
for i = 6, #ARGV do table.insert(ourTokens, ARGV[i]) end
local isMasterAdmitted = proof == '' or redis.call('hget', 'redlock:guard', membershipField) == admission
if not isMasterAdmitted then
  local fields = redis.call('hmget', 'redlock:guard', membershipField, string.sub(admission, 1, 13))
  if (fields[1] or '') ~= '' or (fields[2] or '') ~= '' then
    return { err = 'OUTDATED' .. ' the master is admitted with another proof' }
  end
  if isLeaseValid ~= '1' then return { 'not-admitted' } end
end
local cachedNowMs = nil
local function nowMs()
  if not cachedNowMs then
    local time = redis.call('time')
    cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
  end
  return cachedNowMs
end
local function isReaderToken(text, start)
  local kindAt = (start or 1) + 14
  return string.sub(text, kindAt, kindAt + 4 - 1) == '8fff'
end
local function findLock(key, ourTokens)
  local others = nil
  if isReaderToken(ourTokens[1]) then
    local function expiriesKey(key)
      return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
    end
    local function offsetsKey(key)
      return 'redlock:waiting:' .. expiriesKey(key)
    end
    local function deleteIndex(key)
      redis.pcall('del', expiriesKey(key))
      redis.pcall('del', offsetsKey(key))
    end
    local function dropExpiredReaders(key)
      local earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
      while earliest[2] and tonumber(earliest[2]) <= nowMs() do
        if redis.pcall('zpopmin', expiriesKey(key)).err then return false end
        earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
      end
      return true
    end
    local function othersInIndex(key, ourTokens)
      local header = redis.pcall('getrange', key, 8, 8 + #'-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' - 1)
      if header ~= '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' then return nil end
      local listLength = redis.pcall('setrange', key, 0, '')
      local maxLength = redis.pcall('hget', offsetsKey(key), 'longest')
      if type(listLength) ~= 'number' or type(maxLength) ~= 'string' then return nil end
      if listLength > tonumber(maxLength) then
        deleteIndex(key)
        return nil
      end
      local now = nowMs()
      if not dropExpiredReaders(key) then return nil end
      local others = { listLength = listLength, ourTokens = ourTokens, offsets = {}, lastExpiryMs = 0, areReaders = true }
      local ownLiveCount = 0
      for _, token in ipairs(ourTokens) do
        local offset = redis.pcall('hget', offsetsKey(key), token)
        local entry = offset and redis.pcall('getrange', key, offset, offset + #token + 13) or ''
        if string.sub(entry, 1, #token) == token then
          local expiryMs = tonumber(string.sub(entry, #token + 2))
          others.offsets[token] = offset
          others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs)
          if expiryMs > now then ownLiveCount = ownLiveCount + 1 end
        end
      end
      local latest = redis.pcall('zrange', expiriesKey(key), -1 - ownLiveCount, -1, 'WITHSCORES')
      local lastRank = redis.pcall('zrank', expiriesKey(key), latest[#latest - 1] or '')
      if type(lastRank) ~= 'number' then return nil end
      others.count = lastRank + 1 - ownLiveCount
      for i = 1, #latest, 2 do
        if not others.offsets[latest[i]] then others.lastExpiryMs = tonumber(latest[i + 1]) end
      end
      return others
    end
    others = othersInIndex(key, ourTokens)
  end
  if not others then
    local value = redis.pcall('get', key)
    if value == ourTokens[1] then return 'own' end
    if type(value) == 'table' then
      if string.find(value.err, 'WRONGTYPE', 1, true) then return 'gone' end
      value = redis.call('get', key)
    end
    if not value then return 'gone' end
    for _, token in ipairs(ourTokens) do
      if value == token then return 'sole' end
    end
    local function startsLikeToken(value)
      return string.sub(value, 9, 9) == '-' and string.sub(value, 24, 24) == '-'
        and string.sub(value, 36 + 1, 36 + 1) == ' '
    end
    local function isToken(value)
      local length = #value
      if length > 158 or length <= 36 + 1 + 21 then return false end
      local timestampAt = length - 21 + 1
      return startsLikeToken(value)
        and string.find(value, ' ', 36 + 2, true) == timestampAt
        and string.sub(value, timestampAt + 11, timestampAt + 11) == 'T'
        and string.sub(value, length) == 'Z'
    end
    local function parseEntry(list, start)
      local separatorAt = string.find(list, '@', start, true) or #list
      local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
      return expiryMs, separatorAt, separatorAt + 13 + 2
    end
    local function isTokenList(value)
      local expiryMs, separatorAt = parseEntry(value, 1)
      return expiryMs > 0 and isToken(string.sub(value, 1, separatorAt - 1))
    end
    local function othersInList(list, ourTokens)
      local isOwnStart = {}
      for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end
      local others = { count = 0, lastExpiryMs = 0, areReaders = true }
      local now, runs, runStart, start = nowMs(), {}, 1, 1
      while start <= #list do
        local expiryMs, _, nextStart = parseEntry(list, start)
        if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
        if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end
        if isOwnStart[start] or expiryMs <= now then
          if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
          runStart = nextStart
        else
          others.count = others.count + 1
          if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
        end
        start = nextStart
      end
      if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
      others.text = table.concat(runs, ',')
      return others
    end
    if not isTokenList(value) then return 'gone' end
    others = othersInList(value, ourTokens)
  end
  if not others.ownExpiryMs or others.ownExpiryMs <= nowMs() then return 'gone' end
  if others.count == 0 then return 'sole' end
  return others.areReaders and 'shared' or 'unclear', others
end
local states, otherHolders, isHeld, isUnclear = {}, {}, true, false
for i, key in ipairs(KEYS) do
  local state, others = findLock(key, ourTokens)
  states[i] = state
  otherHolders[i] = others or false
  isHeld = isHeld and state ~= 'gone' and state ~= 'unclear'
  isUnclear = isUnclear or state == 'unclear'
end
if not isHeld then
  if not isMasterAdmitted then return { 'not-admitted' } end
  return isUnclear and { 'unclear' } or 0
end
local function chooseTtl(key, others, keyTtlMs)
  local remainingMs = others and others.ownExpiryMs - nowMs() or keyTtlMs
  local isOvertaken = maxReplacedMs and remainingMs > maxReplacedMs and findLock(key, { token }) ~= 'gone'
  return isOvertaken and remainingMs or requestedTtlMs
end
local function writeToken(key, others, ttlMs)
  if not others then
    local result = redis.pcall('set', key, token, 'PX', string.format('%.0f', ttlMs))
    return result.err and result or nil
  end
  local function holderIdOf(token)
    return string.sub(token, 1, 8)
  end
  local function listEntry(token, expiryMs)
    return token .. '@' .. string.format('%.0f', expiryMs)
  end
  local function parseEntry(list, start)
    local separatorAt = string.find(list, '@', start, true) or #list
    local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
    return expiryMs, separatorAt, separatorAt + 13 + 2
  end
  local function othersInList(list, ourTokens)
    local isOwnStart = {}
    for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end
    local others = { count = 0, lastExpiryMs = 0, areReaders = true }
    local now, runs, runStart, start = nowMs(), {}, 1, 1
    while start <= #list do
      local expiryMs, _, nextStart = parseEntry(list, start)
      if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
      if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end
      if isOwnStart[start] or expiryMs <= now then
        if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
        runStart = nextStart
      else
        others.count = others.count + 1
        if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
      end
      start = nextStart
    end
    if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
    others.text = table.concat(runs, ',')
    return others
  end
  local function numericHolderId(text, start)
    return tonumber(string.sub(text, start, start + 8 - 1), 16) or 0
  end
  local function expiriesKey(key)
    return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
  end
  local function offsetsKey(key)
    return 'redlock:waiting:' .. expiriesKey(key)
  end
  local function deleteIndex(key)
    redis.pcall('del', expiriesKey(key))
    redis.pcall('del', offsetsKey(key))
  end
  local function invalidateIndex(key)
    redis.call('setrange', key, 8 + 1, '1')
  end
  local function updateIndexedList(key, others, token, expiryMs, ttlMs)
    local isComplete = true
    local function updateIndex(...)
      isComplete = type(redis.pcall(...)) == 'number' and isComplete
    end
    if token then
      redis.call('setrange', key, others.listLength, ',' .. listEntry(token, expiryMs))
      updateIndex('zadd', expiriesKey(key), expiryMs, token)
      updateIndex('hset', offsetsKey(key), token, others.listLength + 1)
      if not others.ownExpiryMs then updateIndex('hset', offsetsKey(key), 'name', numericHolderId(token, 1)) end
    end
    for _, ownToken in ipairs(others.ourTokens) do
      local offset = others.offsets[ownToken]
      if offset then
        redis.call('setrange', key, offset + 36 - #'000000000000', '000000000000')
        redis.call('setrange', key, offset + #ownToken + 1, '1000000000000')
        if ownToken ~= token then updateIndex('zrem', expiriesKey(key), ownToken) end
      end
    end
    updateIndex('pexpire', expiriesKey(key), ttlMs)
    updateIndex('pexpire', offsetsKey(key), ttlMs)
    if not isComplete then invalidateIndex(key) end
  end
  local function mayBuildIndex(key)
    local builtMs = redis.pcall('hget', offsetsKey(key), 'made')
    if type(builtMs) == 'table' or builtMs and nowMs() - builtMs < 10000 then return false end
    return type(redis.pcall('setrange', key, 0, '')) == 'number'
  end
  local function writeIndexedList(key, entries, ttlMs)
    local header = holderIdOf(entries) .. '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' .. ','
    local list = header .. entries
    redis.call('set', key, list, 'PX', ttlMs)
    local expiries, offsets = expiriesKey(key), offsetsKey(key)
    deleteIndex(key)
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
  local function writeHolders(key, others, token, expiryMs)
    local remainingMs = math.max(others.lastExpiryMs, expiryMs or 0) - nowMs()
    if remainingMs <= 0 then return redis.call('del', key) end
    local ttlMs = string.format('%.0f', remainingMs)
    if others.offsets then
      if redis.pcall('pexpire', key, ttlMs) == 1 then return updateIndexedList(key, others, token, expiryMs, ttlMs) end
      others = othersInList(redis.call('get', key), others.ourTokens)
    end
    local value = others.text
    if token then value = value .. (value == '' and '' or ',') .. listEntry(token, expiryMs) end
    if not string.find(value, ',', 1, true) then value = string.sub(value, 1, string.find(value, '@', 1, true) - 1) end
    if #value >= 2000 and others.areReaders and mayBuildIndex(key) then
      return writeIndexedList(key, value, ttlMs)
    end
    return redis.call('set', key, value, 'PX', ttlMs)
  end
  local function errorReply(caught)
    return type(caught) == 'table' and caught or { err = caught }
  end
  local succeeded, failure = pcall(writeHolders, key, others, token, nowMs() + ttlMs)
  return not succeeded and errorReply(failure) or nil
end
local rejection = nil
for i, key in ipairs(KEYS) do
  local others = otherHolders[i]
  local previousTtlMs = redis.call('pttl', key)
  local ttlMs = chooseTtl(key, others, previousTtlMs)
  local failure = writeToken(key, others, ttlMs)
  if failure then
    rejection = rejection or failure
    local minTtlMs = others and previousTtlMs or 0
    local prolonged = redis.pcall('pexpire', key, math.max(minTtlMs, ttlMs))
    if type(prolonged) == 'table' then return rejection end
    local secondFailure = states[i] ~= 'own' and writeToken(key, others, ttlMs)
    if secondFailure then return secondFailure end
  end
  if shouldNotify == '1' and previousTtlMs > ttlMs and redis.call('pttl', key) < previousTtlMs - 1 then
    local function queueKey(key)
      local permitAt = string.find(key, ' redlock:place:', 1, true)
      return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
    end
    local function channelName(waiterId)
      return 'redlock:free:' .. string.sub(waiterId, 1, 12)
    end
    local function isSubscribed(waiterId)
      local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
      return reply.err ~= nil or reply[2] > 0
    end
    local function notify(waiterId, key, prefix)
      if not isSubscribed(waiterId) then return false end
      local message = prefix .. string.sub(waiterId, 12 + 1) .. ':' .. key
      local receivers = redis.pcall('publish', channelName(waiterId), message)
      if type(receivers) == 'table' then return nil end
      return receivers > 0
    end
    local firstWaiter = redis.pcall('zrange', queueKey(key), 0, 0)[1]
    if firstWaiter then notify(firstWaiter, key, '') end
  end
end
return rejection and { #KEYS, rejection.err } or #KEYS
`,
  leaveQueues: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local function queueKey(key)
  local permitAt = string.find(key, ' redlock:place:', 1, true)
  return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
end
local function keepaliveKey(key, waiterId)
  return queueKey(key) .. ' ' .. waiterId
end
local function dequeue(key, waiterId)
  redis.pcall('zrem', queueKey(key), waiterId)
  redis.pcall('del', keepaliveKey(key, waiterId))
end
local function channelName(waiterId)
  return 'redlock:free:' .. string.sub(waiterId, 1, 12)
end
local function isSubscribed(waiterId)
  local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
  return reply.err ~= nil or reply[2] > 0
end
local function notify(waiterId, key, prefix)
  if not isSubscribed(waiterId) then return false end
  local message = prefix .. string.sub(waiterId, 12 + 1) .. ':' .. key
  local receivers = redis.pcall('publish', channelName(waiterId), message)
  if type(receivers) == 'table' then return nil end
  return receivers > 0
end
local function reserveForNextWaiter(key)
  for _ = 1, 1000 do
    local waiterId = redis.pcall('zpopmin', queueKey(key))[1]
    if not waiterId then return end
    local delivered = notify(waiterId, key, '')
    if delivered == nil then return end
    if delivered then
      redis.pcall('set', key, 'next:' .. waiterId, 'PX', 250, 'NX')
      local runnerUp = redis.pcall('zrange', queueKey(key), 0, 0)[1]
      local keepaliveTtlMs = runnerUp and tonumber(redis.pcall('get', keepaliveKey(key, runnerUp)) or '')
      if keepaliveTtlMs and keepaliveTtlMs > 1500 then notify(runnerUp, key, '!') end
      return
    end
  end
end
local function cancelReservation(key, waiterId)
  local reservation = 'next:' .. waiterId
  local value = redis.pcall('getrange', key, 0, #reservation)
  if type(value) == 'table' then value = redis.pcall('get', key) or '' end
  if value ~= reservation then return value == '' end
  redis.pcall('del', key)
  return true
end
local function isReaderWaiter(waiterId)
  return string.sub(waiterId, 12 + 1, 12 + 1) == '~'
end
local function isPermitWaiter(waiterId)
  return string.sub(waiterId, 12 + 1, 12 + 1) == '='
end
local function isWriterWaiter(waiterId)
  return not isReaderWaiter(waiterId) and not isPermitWaiter(waiterId)
end
local function notifyWaitingReaders(key)
  for _, waiterId in ipairs(redis.pcall('zrange', queueKey(key), 0, 1000)) do
    if isWriterWaiter(waiterId) then return end
    if isReaderWaiter(waiterId) then notify(waiterId, key, '') end
  end
end
local function isReaderToken(text, start)
  local kindAt = (start or 1) + 14
  return string.sub(text, kindAt, kindAt + 4 - 1) == '8fff'
end
local waiterId = ARGV[1]
for _, key in ipairs(KEYS) do
  dequeue(key, waiterId)
  if cancelReservation(key, waiterId) then
    reserveForNextWaiter(key)
  elseif not isReaderWaiter(waiterId) then
    local value = redis.pcall('get', key)
    if type(value) == 'string' and isReaderToken(value) then notifyWaitingReaders(key) end
  end
end
return 1
`,
  mergeLocks: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local hashTag = ''
local cachedNowMs = nil
local function nowMs()
  if not cachedNowMs then
    local time = redis.call('time')
    cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
  end
  return cachedNowMs
end
local function isReaderToken(text, start)
  local kindAt = (start or 1) + 14
  return string.sub(text, kindAt, kindAt + 4 - 1) == '8fff'
end
local function startsLikeToken(value)
  return string.sub(value, 9, 9) == '-' and string.sub(value, 24, 24) == '-'
    and string.sub(value, 36 + 1, 36 + 1) == ' '
end
local function isToken(value)
  local length = #value
  if length > 158 or length <= 36 + 1 + 21 then return false end
  local timestampAt = length - 21 + 1
  return startsLikeToken(value)
    and string.find(value, ' ', 36 + 2, true) == timestampAt
    and string.sub(value, timestampAt + 11, timestampAt + 11) == 'T'
    and string.sub(value, length) == 'Z'
end
local function holderIdOf(token)
  return string.sub(token, 1, 8)
end
local function isReservation(value)
  return string.sub(value, 1, #'next:') == 'next:'
end
local function listEntry(token, expiryMs)
  return token .. '@' .. string.format('%.0f', expiryMs)
end
local function parseEntry(list, start)
  local separatorAt = string.find(list, '@', start, true) or #list
  local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
  return expiryMs, separatorAt, separatorAt + 13 + 2
end
local function isTokenList(value)
  local expiryMs, separatorAt = parseEntry(value, 1)
  return expiryMs > 0 and isToken(string.sub(value, 1, separatorAt - 1))
end
local function forEachToken(list, visit)
  local start = 1
  while start <= #list do
    local expiryMs, separatorAt, nextStart = parseEntry(list, start)
    visit(string.sub(list, start, separatorAt - 1), expiryMs)
    start = nextStart
  end
end
local function othersInList(list, ourTokens)
  local isOwnStart = {}
  for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end
  local others = { count = 0, lastExpiryMs = 0, areReaders = true }
  local now, runs, runStart, start = nowMs(), {}, 1, 1
  while start <= #list do
    local expiryMs, _, nextStart = parseEntry(list, start)
    if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
    if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end
    if isOwnStart[start] or expiryMs <= now then
      if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
      runStart = nextStart
    else
      others.count = others.count + 1
      if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
    end
    start = nextStart
  end
  if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
  others.text = table.concat(runs, ',')
  return others
end
local function numericHolderId(text, start)
  return tonumber(string.sub(text, start, start + 8 - 1), 16) or 0
end
local function expiriesKey(key)
  return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
end
local function offsetsKey(key)
  return 'redlock:waiting:' .. expiriesKey(key)
end
local function deleteIndex(key)
  redis.pcall('del', expiriesKey(key))
  redis.pcall('del', offsetsKey(key))
end
local function invalidateIndex(key)
  redis.call('setrange', key, 8 + 1, '1')
end
local function updateIndexedList(key, others, token, expiryMs, ttlMs)
  local isComplete = true
  local function updateIndex(...)
    isComplete = type(redis.pcall(...)) == 'number' and isComplete
  end
  if token then
    redis.call('setrange', key, others.listLength, ',' .. listEntry(token, expiryMs))
    updateIndex('zadd', expiriesKey(key), expiryMs, token)
    updateIndex('hset', offsetsKey(key), token, others.listLength + 1)
    if not others.ownExpiryMs then updateIndex('hset', offsetsKey(key), 'name', numericHolderId(token, 1)) end
  end
  for _, ownToken in ipairs(others.ourTokens) do
    local offset = others.offsets[ownToken]
    if offset then
      redis.call('setrange', key, offset + 36 - #'000000000000', '000000000000')
      redis.call('setrange', key, offset + #ownToken + 1, '1000000000000')
      if ownToken ~= token then updateIndex('zrem', expiriesKey(key), ownToken) end
    end
  end
  updateIndex('pexpire', expiriesKey(key), ttlMs)
  updateIndex('pexpire', offsetsKey(key), ttlMs)
  if not isComplete then invalidateIndex(key) end
end
local function mayBuildIndex(key)
  local builtMs = redis.pcall('hget', offsetsKey(key), 'made')
  if type(builtMs) == 'table' or builtMs and nowMs() - builtMs < 10000 then return false end
  return type(redis.pcall('setrange', key, 0, '')) == 'number'
end
local function writeIndexedList(key, entries, ttlMs)
  local header = holderIdOf(entries) .. '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' .. ','
  local list = header .. entries
  redis.call('set', key, list, 'PX', ttlMs)
  local expiries, offsets = expiriesKey(key), offsetsKey(key)
  deleteIndex(key)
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
local function writeHolders(key, others, token, expiryMs)
  local remainingMs = math.max(others.lastExpiryMs, expiryMs or 0) - nowMs()
  if remainingMs <= 0 then return redis.call('del', key) end
  local ttlMs = string.format('%.0f', remainingMs)
  if others.offsets then
    if redis.pcall('pexpire', key, ttlMs) == 1 then return updateIndexedList(key, others, token, expiryMs, ttlMs) end
    others = othersInList(redis.call('get', key), others.ourTokens)
  end
  local value = others.text
  if token then value = value .. (value == '' and '' or ',') .. listEntry(token, expiryMs) end
  if not string.find(value, ',', 1, true) then value = string.sub(value, 1, string.find(value, '@', 1, true) - 1) end
  if #value >= 2000 and others.areReaders and mayBuildIndex(key) then
    return writeIndexedList(key, value, ttlMs)
  end
  return redis.call('set', key, value, 'PX', ttlMs)
end
local function tombstoneKey(key, token)
  return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key .. ' released ' .. string.sub(token, 1, 23)
end
local function requestTombstones()
  redis.call('hset', 'redlock:guard', 'copying', string.format('%.0f', nowMs() + 2000))
  return nowMs() < (tonumber(redis.call('hget', 'redlock:guard', 'noted') or '') or 0)
end
local function hasTombstone(key, token, incarnation)
  return redis.pcall('get', tombstoneKey(key, token)) == incarnation
end
local guardKey = KEYS[1]
local membershipField, expectedIncarnation, ownClaim, replaceableClaim = ARGV[1], ARGV[2], ARGV[3], ARGV[4]
local claimField = 'claim' .. membershipField
local fields = redis.call('hmget', guardKey, membershipField, 'life', claimField)
local admission, incarnation, claim = unpack(fields)
local isAdmitted = string.sub(admission or '', 1, 12) == incarnation
if incarnation ~= expectedIncarnation or isAdmitted then return { 'changed' } end
local isClaimable = not claim or claim == '' or claim == replaceableClaim
  or string.sub(claim, 1, 36) == string.sub(ownClaim, 1, 36)
if not isClaimable then return { 'claimed' } end
redis.call('hset', guardKey, claimField, ownClaim)
local function mergeIntoKey(key, copies)
  local onlyCopy = #copies == 1 and copies[1]
  if onlyCopy and redis.call('set', key, onlyCopy.token, 'PX', onlyCopy.ttlMs, 'NX') then return nil end
  local value, keyTtlMs = redis.pcall('get', key), redis.call('pttl', key)
  if type(value) == 'table' then return string.find(value.err, 'WRONGTYPE', 1, true) and { 'foreign', key } or value end
  if onlyCopy and value == onlyCopy.token then
    local expiresSooner = keyTtlMs >= 0 and keyTtlMs < tonumber(onlyCopy.ttlMs)
    if expiresSooner then redis.call('set', key, value, 'PX', onlyCopy.ttlMs) end
    return nil
  end
  local tokens, expiries = {}, {}
  local function add(token, expiryMs)
    if not expiries[token] then table.insert(tokens, token) end
    expiries[token] = math.max(expiries[token] or 0, expiryMs)
  end
  if value and not isReservation(value) then
    local list = isToken(value) and listEntry(value, nowMs() + math.max(0, keyTtlMs)) or value
    if not isTokenList(list) then return { 'foreign', key } end
    if keyTtlMs == -1 then return nil end
    forEachToken(list, add)
  end
  for _, copy in ipairs(copies) do add(copy.token, nowMs() + tonumber(copy.ttlMs)) end
  local entries, lastExpiryMs = {}, 0
  for _, token in ipairs(tokens) do
    if expiries[token] > nowMs() then table.insert(entries, listEntry(token, expiries[token])) end
    lastExpiryMs = math.max(lastExpiryMs, expiries[token])
  end
  writeHolders(key, { text = table.concat(entries, ','), lastExpiryMs = lastExpiryMs })
  return nil
end
local mayHaveTombstones = requestTombstones()
local groups = {}
for i = 5, #ARGV, 3 do
  local key, token = hashTag .. ARGV[i], ARGV[i + 1]
  if not (mayHaveTombstones and hasTombstone(key, token, incarnation)) then
    if #groups == 0 or groups[#groups].key ~= key then table.insert(groups, { key = key, copies = {} }) end
    table.insert(groups[#groups].copies, { token = token, ttlMs = ARGV[i + 2] })
  end
end
for _, group in ipairs(groups) do
  local failure = mergeIntoKey(group.key, group.copies)
  if failure then return failure end
end
return { 'merged' }
`,
  probeRestrictions: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local function errorOf(reply)
  return type(reply) == 'table' and reply.err or ''
end
local channelError = ARGV[2] == '1' and errorOf(redis.pcall('publish', 'redlock:free:', '')) or ''
return { errorOf(redis.pcall('exists', ARGV[1])), channelError, errorOf(redis.pcall('time')) }
`,
  probeWrites: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
redis.call('set', KEYS[1], '', 'PX', 1, 'XX')
for _, command in ipairs({ 'exists', 'get', 'type', 'pttl', 'del' }) do redis.call(command, KEYS[1]) end
return 1
`,
  readGuard: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local cachedNowMs = nil
local function nowMs()
  if not cachedNowMs then
    local time = redis.call('time')
    cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
  end
  return cachedNowMs
end
local replicationId = table.remove(ARGV)
if replicationId ~= '' then
  local function checkSameServer(replicationId)
    local info = redis.pcall('info', 'replication')
    if type(info) == 'string' and not string.find(info, 'master_replid:' .. replicationId, 1, true) then
      return { err = 'REPLACED' .. ' the server now has the data of another server' }
    end
    return nil
  end
  local failure = checkSameServer(replicationId)
  if failure then return failure end
end
return { nowMs(), unpack(redis.call('hmget', KEYS[1], 'format', 'memory', 'highest', 'run', unpack(ARGV))) }
`,
  readKey: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local cachedNowMs = nil
local function nowMs()
  if not cachedNowMs then
    local time = redis.call('time')
    cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
  end
  return cachedNowMs
end
local function startsLikeToken(value)
  return string.sub(value, 9, 9) == '-' and string.sub(value, 24, 24) == '-'
    and string.sub(value, 36 + 1, 36 + 1) == ' '
end
local function isToken(value)
  local length = #value
  if length > 158 or length <= 36 + 1 + 21 then return false end
  local timestampAt = length - 21 + 1
  return startsLikeToken(value)
    and string.find(value, ' ', 36 + 2, true) == timestampAt
    and string.sub(value, timestampAt + 11, timestampAt + 11) == 'T'
    and string.sub(value, length) == 'Z'
end
local function isReservation(value)
  return string.sub(value, 1, #'next:') == 'next:'
end
local function parseEntry(list, start)
  local separatorAt = string.find(list, '@', start, true) or #list
  local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
  return expiryMs, separatorAt, separatorAt + 13 + 2
end
local function isTokenList(value)
  local expiryMs, separatorAt = parseEntry(value, 1)
  return expiryMs > 0 and isToken(string.sub(value, 1, separatorAt - 1))
end
local function forEachToken(list, visit)
  local start = 1
  while start <= #list do
    local expiryMs, separatorAt, nextStart = parseEntry(list, start)
    visit(string.sub(list, start, separatorAt - 1), expiryMs)
    start = nextStart
  end
end
local function collectTokens(key, found)
  local head = redis.pcall('getrange', key, 0, 36)
  if type(head) == 'table' then
    return not string.find(head.err, 'WRONGTYPE', 1, true) and head or nil
  end
  if not startsLikeToken(head) then return nil end
  local function add(token, remainingMs)
    if remainingMs == 0 or remainingMs < -1 then return end
    table.insert(found, key)
    table.insert(found, token)
    table.insert(found, remainingMs)
  end
  local value = redis.call('get', key)
  if isToken(value) then
    add(value, redis.call('pttl', key))
  elseif isTokenList(value) then
    forEachToken(value, function(token, expiryMs) add(token, math.max(0, expiryMs - nowMs())) end)
  end
  return nil
end
local key = KEYS[1]
local tokens = {}
local failure = collectTokens(key, tokens)
if failure then return failure end
local queue = redis.pcall('zrange', 'redlock:waiting:' .. key, 0, 100 - 1, 'WITHSCORES')
local now, waiters = nowMs(), {}
for i = 1, #queue, 2 do
  table.insert(waiters, queue[i])
  table.insert(waiters, math.floor(now - queue[i + 1] / 1000))
end
local keyType, ttlMs = redis.call('type', key).ok, redis.call('pttl', key)
local isReserved = keyType == 'string' and isReservation(redis.call('getrange', key, 0, #'next:' - 1))
if isReserved or ttlMs == 0 then keyType = 'none' end
local permits = {}
for permit = 1, #ARGV > 1 and tonumber(ARGV[1]) or 0 do
  if collectTokens(key .. ' redlock:place:' .. permit, permits) then break end
end
return { keyType, ttlMs, tokens, waiters, permits }
`,
  readLocks: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local proof = table.remove(ARGV)
local membershipField = string.sub(proof, 1, 13)
local admission = string.sub(proof, 13 + 1, 33)
if #proof > 33 then
  local function checkSameServer(replicationId)
    local info = redis.pcall('info', 'replication')
    if type(info) == 'string' and not string.find(info, 'master_replid:' .. replicationId, 1, true) then
      return { err = 'REPLACED' .. ' the server now has the data of another server' }
    end
    return nil
  end
  local failure = checkSameServer(string.sub(proof, 33 + 1))
  if failure then return failure end
end
if proof ~= '' then
  local stored = redis.call('hget', 'redlock:guard', membershipField)
  if stored ~= admission then
    local function refuseProof(stored, presented)
      if stored and string.sub(stored, 1, 12) == string.sub(presented, 1, 12) then
        return { err = 'OUTDATED' .. ' the crash vector has changed' }
      end
      return { 'not-admitted' }
    end
    return refuseProof(stored, admission)
  end
end
local hashTag = ''
local cachedNowMs = nil
local function nowMs()
  if not cachedNowMs then
    local time = redis.call('time')
    cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
  end
  return cachedNowMs
end
local function startsLikeToken(value)
  return string.sub(value, 9, 9) == '-' and string.sub(value, 24, 24) == '-'
    and string.sub(value, 36 + 1, 36 + 1) == ' '
end
local function isToken(value)
  local length = #value
  if length > 158 or length <= 36 + 1 + 21 then return false end
  local timestampAt = length - 21 + 1
  return startsLikeToken(value)
    and string.find(value, ' ', 36 + 2, true) == timestampAt
    and string.sub(value, timestampAt + 11, timestampAt + 11) == 'T'
    and string.sub(value, length) == 'Z'
end
local function parseEntry(list, start)
  local separatorAt = string.find(list, '@', start, true) or #list
  local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
  return expiryMs, separatorAt, separatorAt + 13 + 2
end
local function isTokenList(value)
  local expiryMs, separatorAt = parseEntry(value, 1)
  return expiryMs > 0 and isToken(string.sub(value, 1, separatorAt - 1))
end
local function forEachToken(list, visit)
  local start = 1
  while start <= #list do
    local expiryMs, separatorAt, nextStart = parseEntry(list, start)
    visit(string.sub(list, start, separatorAt - 1), expiryMs)
    start = nextStart
  end
end
local function collectTokens(key, found)
  local head = redis.pcall('getrange', key, 0, 36)
  if type(head) == 'table' then
    return not string.find(head.err, 'WRONGTYPE', 1, true) and head or nil
  end
  if not startsLikeToken(head) then return nil end
  local function add(token, remainingMs)
    if remainingMs == 0 or remainingMs < -1 then return end
    table.insert(found, key)
    table.insert(found, token)
    table.insert(found, remainingMs)
  end
  local value = redis.call('get', key)
  if isToken(value) then
    add(value, redis.call('pttl', key))
  elseif isTokenList(value) then
    forEachToken(value, function(token, expiryMs) add(token, math.max(0, expiryMs - nowMs())) end)
  end
  return nil
end
local guardedPrefix = ''
local cursor, pattern, count = ARGV[1], ARGV[2], ARGV[3]
local page = { cursor, {} }
if count == '' then
  for i = 4, #ARGV do table.insert(page[2], ARGV[i]) end
else
  page = redis.call('scan', cursor, 'MATCH', hashTag .. pattern, 'COUNT', count)
end
local found = {}
for _, key in ipairs(page[2]) do
  local isInternal = key == 'redlock:guard' or string.find(key, 'redlock:waiting:', 1, true) == 1
  local isGuarded = string.sub(key, 1, #guardedPrefix) == guardedPrefix
  local failure = isGuarded and not isInternal and collectTokens(key, found)
  if failure then return failure end
end
if hashTag ~= '' then
  for i = 1, #found, 3 do found[i] = string.sub(found[i], #hashTag + 1) end
end
return { 'page', page[1], found }
`,
  release: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local proof = table.remove(ARGV)
local membershipField = string.sub(proof, 1, 13)
local admission = string.sub(proof, 13 + 1, 33)
if #proof > 33 then
  local function checkSameServer(replicationId)
    local info = redis.pcall('info', 'replication')
    if type(info) == 'string' and not string.find(info, 'master_replid:' .. replicationId, 1, true) then
      return { err = 'REPLACED' .. ' the server now has the data of another server' }
    end
    return nil
  end
  local failure = checkSameServer(string.sub(proof, 33 + 1))
  if failure then return failure end
end
local copyDeadline = false
if proof ~= '' then
  local fields = redis.call('hmget', 'redlock:guard', membershipField, 'copying')
  if fields[1] ~= admission then
    local function refuseProof(stored, presented)
      if stored and string.sub(stored, 1, 12) == string.sub(presented, 1, 12) then
        return { err = 'OUTDATED' .. ' the crash vector has changed' }
      end
      return { 'not-admitted' }
    end
    return refuseProof(fields[1], admission)
  end
  copyDeadline = fields[2] ~= '' and fields[2]
end
local function isReaderToken(text, start)
  local kindAt = (start or 1) + 14
  return string.sub(text, kindAt, kindAt + 4 - 1) == '8fff'
end
local function permitCountOf(token)
  if string.sub(token, 14 + 1, 14 + 1) ~= '8' then return nil end
  local countMinusOne = tonumber(string.sub(token, 14 + 2, 14 + 4))
  return countMinusOne and countMinusOne + 1
end
local function removeToken(key, ourTokens)
  if not isReaderToken(ourTokens[1]) and redis.pcall('get', key) == ourTokens[1] then
    return true, redis.call('del', key) == 1
  end
  local cachedNowMs = nil
  local function nowMs()
    if not cachedNowMs then
      local time = redis.call('time')
      cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
    end
    return cachedNowMs
  end
  local function findLock(key, ourTokens)
    local others = nil
    if isReaderToken(ourTokens[1]) then
      local function expiriesKey(key)
        return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
      end
      local function offsetsKey(key)
        return 'redlock:waiting:' .. expiriesKey(key)
      end
      local function deleteIndex(key)
        redis.pcall('del', expiriesKey(key))
        redis.pcall('del', offsetsKey(key))
      end
      local function dropExpiredReaders(key)
        local earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
        while earliest[2] and tonumber(earliest[2]) <= nowMs() do
          if redis.pcall('zpopmin', expiriesKey(key)).err then return false end
          earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
        end
        return true
      end
      local function othersInIndex(key, ourTokens)
        local header = redis.pcall('getrange', key, 8, 8 + #'-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' - 1)
        if header ~= '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' then return nil end
        local listLength = redis.pcall('setrange', key, 0, '')
        local maxLength = redis.pcall('hget', offsetsKey(key), 'longest')
        if type(listLength) ~= 'number' or type(maxLength) ~= 'string' then return nil end
        if listLength > tonumber(maxLength) then
          deleteIndex(key)
          return nil
        end
        local now = nowMs()
        if not dropExpiredReaders(key) then return nil end
        local others = { listLength = listLength, ourTokens = ourTokens, offsets = {}, lastExpiryMs = 0, areReaders = true }
        local ownLiveCount = 0
        for _, token in ipairs(ourTokens) do
          local offset = redis.pcall('hget', offsetsKey(key), token)
          local entry = offset and redis.pcall('getrange', key, offset, offset + #token + 13) or ''
          if string.sub(entry, 1, #token) == token then
            local expiryMs = tonumber(string.sub(entry, #token + 2))
            others.offsets[token] = offset
            others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs)
            if expiryMs > now then ownLiveCount = ownLiveCount + 1 end
          end
        end
        local latest = redis.pcall('zrange', expiriesKey(key), -1 - ownLiveCount, -1, 'WITHSCORES')
        local lastRank = redis.pcall('zrank', expiriesKey(key), latest[#latest - 1] or '')
        if type(lastRank) ~= 'number' then return nil end
        others.count = lastRank + 1 - ownLiveCount
        for i = 1, #latest, 2 do
          if not others.offsets[latest[i]] then others.lastExpiryMs = tonumber(latest[i + 1]) end
        end
        return others
      end
      others = othersInIndex(key, ourTokens)
    end
    if not others then
      local value = redis.pcall('get', key)
      if value == ourTokens[1] then return 'own' end
      if type(value) == 'table' then
        if string.find(value.err, 'WRONGTYPE', 1, true) then return 'gone' end
        value = redis.call('get', key)
      end
      if not value then return 'gone' end
      for _, token in ipairs(ourTokens) do
        if value == token then return 'sole' end
      end
      local function startsLikeToken(value)
        return string.sub(value, 9, 9) == '-' and string.sub(value, 24, 24) == '-'
          and string.sub(value, 36 + 1, 36 + 1) == ' '
      end
      local function isToken(value)
        local length = #value
        if length > 158 or length <= 36 + 1 + 21 then return false end
        local timestampAt = length - 21 + 1
        return startsLikeToken(value)
          and string.find(value, ' ', 36 + 2, true) == timestampAt
          and string.sub(value, timestampAt + 11, timestampAt + 11) == 'T'
          and string.sub(value, length) == 'Z'
      end
      local function parseEntry(list, start)
        local separatorAt = string.find(list, '@', start, true) or #list
        local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
        return expiryMs, separatorAt, separatorAt + 13 + 2
      end
      local function isTokenList(value)
        local expiryMs, separatorAt = parseEntry(value, 1)
        return expiryMs > 0 and isToken(string.sub(value, 1, separatorAt - 1))
      end
      local function othersInList(list, ourTokens)
        local isOwnStart = {}
        for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end
        local others = { count = 0, lastExpiryMs = 0, areReaders = true }
        local now, runs, runStart, start = nowMs(), {}, 1, 1
        while start <= #list do
          local expiryMs, _, nextStart = parseEntry(list, start)
          if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
          if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end
          if isOwnStart[start] or expiryMs <= now then
            if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
            runStart = nextStart
          else
            others.count = others.count + 1
            if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
          end
          start = nextStart
        end
        if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
        others.text = table.concat(runs, ',')
        return others
      end
      if not isTokenList(value) then return 'gone' end
      others = othersInList(value, ourTokens)
    end
    if not others.ownExpiryMs or others.ownExpiryMs <= nowMs() then return 'gone' end
    if others.count == 0 then return 'sole' end
    return others.areReaders and 'shared' or 'unclear', others
  end
  local state, others = findLock(key, ourTokens)
  if state == 'gone' then return false, false end
  if not others then
    redis.call('del', key)
    if isReaderToken(ourTokens[1]) then
      local function expiriesKey(key)
        return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
      end
      local function offsetsKey(key)
        return 'redlock:waiting:' .. expiriesKey(key)
      end
      local function deleteIndex(key)
        redis.pcall('del', expiriesKey(key))
        redis.pcall('del', offsetsKey(key))
      end
      deleteIndex(key)
    end
    return true, true
  end
  local function holderIdOf(token)
    return string.sub(token, 1, 8)
  end
  local function listEntry(token, expiryMs)
    return token .. '@' .. string.format('%.0f', expiryMs)
  end
  local function parseEntry(list, start)
    local separatorAt = string.find(list, '@', start, true) or #list
    local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
    return expiryMs, separatorAt, separatorAt + 13 + 2
  end
  local function othersInList(list, ourTokens)
    local isOwnStart = {}
    for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end
    local others = { count = 0, lastExpiryMs = 0, areReaders = true }
    local now, runs, runStart, start = nowMs(), {}, 1, 1
    while start <= #list do
      local expiryMs, _, nextStart = parseEntry(list, start)
      if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
      if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end
      if isOwnStart[start] or expiryMs <= now then
        if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
        runStart = nextStart
      else
        others.count = others.count + 1
        if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
      end
      start = nextStart
    end
    if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
    others.text = table.concat(runs, ',')
    return others
  end
  local function numericHolderId(text, start)
    return tonumber(string.sub(text, start, start + 8 - 1), 16) or 0
  end
  local function expiriesKey(key)
    return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
  end
  local function offsetsKey(key)
    return 'redlock:waiting:' .. expiriesKey(key)
  end
  local function deleteIndex(key)
    redis.pcall('del', expiriesKey(key))
    redis.pcall('del', offsetsKey(key))
  end
  local function invalidateIndex(key)
    redis.call('setrange', key, 8 + 1, '1')
  end
  local function updateIndexedList(key, others, token, expiryMs, ttlMs)
    local isComplete = true
    local function updateIndex(...)
      isComplete = type(redis.pcall(...)) == 'number' and isComplete
    end
    if token then
      redis.call('setrange', key, others.listLength, ',' .. listEntry(token, expiryMs))
      updateIndex('zadd', expiriesKey(key), expiryMs, token)
      updateIndex('hset', offsetsKey(key), token, others.listLength + 1)
      if not others.ownExpiryMs then updateIndex('hset', offsetsKey(key), 'name', numericHolderId(token, 1)) end
    end
    for _, ownToken in ipairs(others.ourTokens) do
      local offset = others.offsets[ownToken]
      if offset then
        redis.call('setrange', key, offset + 36 - #'000000000000', '000000000000')
        redis.call('setrange', key, offset + #ownToken + 1, '1000000000000')
        if ownToken ~= token then updateIndex('zrem', expiriesKey(key), ownToken) end
      end
    end
    updateIndex('pexpire', expiriesKey(key), ttlMs)
    updateIndex('pexpire', offsetsKey(key), ttlMs)
    if not isComplete then invalidateIndex(key) end
  end
  local function mayBuildIndex(key)
    local builtMs = redis.pcall('hget', offsetsKey(key), 'made')
    if type(builtMs) == 'table' or builtMs and nowMs() - builtMs < 10000 then return false end
    return type(redis.pcall('setrange', key, 0, '')) == 'number'
  end
  local function writeIndexedList(key, entries, ttlMs)
    local header = holderIdOf(entries) .. '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' .. ','
    local list = header .. entries
    redis.call('set', key, list, 'PX', ttlMs)
    local expiries, offsets = expiriesKey(key), offsetsKey(key)
    deleteIndex(key)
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
  local function writeHolders(key, others, token, expiryMs)
    local remainingMs = math.max(others.lastExpiryMs, expiryMs or 0) - nowMs()
    if remainingMs <= 0 then return redis.call('del', key) end
    local ttlMs = string.format('%.0f', remainingMs)
    if others.offsets then
      if redis.pcall('pexpire', key, ttlMs) == 1 then return updateIndexedList(key, others, token, expiryMs, ttlMs) end
      others = othersInList(redis.call('get', key), others.ourTokens)
    end
    local value = others.text
    if token then value = value .. (value == '' and '' or ',') .. listEntry(token, expiryMs) end
    if not string.find(value, ',', 1, true) then value = string.sub(value, 1, string.find(value, '@', 1, true) - 1) end
    if #value >= 2000 and others.areReaders and mayBuildIndex(key) then
      return writeIndexedList(key, value, ttlMs)
    end
    return redis.call('set', key, value, 'PX', ttlMs)
  end
  if not pcall(writeHolders, key, others) then
    redis.pcall('pexpire', key, math.max(1, redis.call('pttl', key)))
    writeHolders(key, others)
  end
  return true, false
end
local token, waiterId, waitedMs, queueTtlMs, revokeForMs = unpack(ARGV)
waiterId = waiterId or ''
local ourTokens = { token }
for i = 6, #ARGV do table.insert(ourTokens, ARGV[i]) end
if copyDeadline then
  local cachedNowMs = nil
  local function nowMs()
    if not cachedNowMs then
      local time = redis.call('time')
      cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
    end
    return cachedNowMs
  end
  local function tombstoneKey(key, token)
    return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key .. ' released ' .. string.sub(token, 1, 23)
  end
  local function writeTombstones(keys, tokens, incarnation, copyDeadline)
    if nowMs() >= (tonumber(copyDeadline) or 0) then
      redis.pcall('hset', 'redlock:guard', 'copying', '')
      return
    end
    local expiryMs = copyDeadline + 2000
    local ttlMs = string.format('%.0f', expiryMs - nowMs())
    redis.pcall('hset', 'redlock:guard', 'noted', string.format('%.0f', expiryMs))
    for _, key in ipairs(keys) do
      for _, token in ipairs(tokens) do redis.pcall('set', tombstoneKey(key, token), incarnation, 'PX', ttlMs) end
    end
  end
  writeTombstones(KEYS, ourTokens, string.sub(admission, 1, 12), copyDeadline)
end
local removedCount, deletedCount = 0, 0
for _, key in ipairs(KEYS) do
  local wasRemoved, wasDeleted = removeToken(key, ourTokens)
  if wasRemoved then removedCount = removedCount + 1 end
  if wasDeleted then deletedCount = deletedCount + 1 end
  if wasRemoved and (permitCountOf(token) or 0) > 50 then
    local function queueKey(key)
      local permitAt = string.find(key, ' redlock:place:', 1, true)
      return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
    end
    local function permitKeyPrefix(key)
      local _, infixEnd = string.find(key, ' redlock:place:', 1, true)
      return string.sub(key, 1, infixEnd)
    end
    local function permitNumberOf(key)
      return tonumber(string.sub(key, #permitKeyPrefix(key) + 1))
    end
    local function freePermitsKey(key)
      return 'redlock:waiting:' .. queueKey(key)
    end
    local function hintFreePermit(key)
      local hints = freePermitsKey(key)
      local existed = redis.pcall('pexpire', hints, 1000)
      if type(existed) == 'table' or type(redis.pcall('zadd', hints, 0, permitNumberOf(key))) == 'table' then return end
      if existed == 0 then redis.pcall('pexpire', hints, 1000) end
    end
    hintFreePermit(key)
  end
  if revokeForMs and revokeForMs ~= '' then
    local function revocationKey(key, token)
      return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key .. ' revoked ' .. string.sub(token, 1, 23)
    end
    local function revoke(key, tokens, ttlMs)
      for _, token in ipairs(tokens) do redis.pcall('set', revocationKey(key, token), '', 'PX', ttlMs) end
    end
    revoke(key, ourTokens, revokeForMs)
  end
end
if waiterId == '-' or waiterId == '' and deletedCount == 0 and (removedCount == 0 or #KEYS == 1) then
  return removedCount
end
local function queueKey(key)
  local permitAt = string.find(key, ' redlock:place:', 1, true)
  return 'redlock:waiting:' .. (permitAt and string.sub(key, 1, permitAt - 1) or key)
end
local function keepaliveKey(key, waiterId)
  return queueKey(key) .. ' ' .. waiterId
end
for _, key in ipairs(KEYS) do
  if waiterId ~= '' or redis.pcall('exists', queueKey(key)) ~= 0 then
    local position = -1
    if waitedMs and waitedMs ~= '' then
      if #KEYS == 1 then
        local function channelName(waiterId)
          return 'redlock:free:' .. string.sub(waiterId, 1, 12)
        end
        local function isSubscribed(waiterId)
          local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
          return reply.err ~= nil or reply[2] > 0
        end
        local function enqueue(key, waiterId, waitedMs, queueTtlMs)
          local queue = queueKey(key)
          local time = redis.pcall('time')
          if time.err then return -1 end
          local startedMicros = string.format('%.0f', time[1] * 1000000 + time[2] - tonumber(waitedMs) * 1000)
          local currentTtlMs = redis.pcall('pttl', queue)
          if type(currentTtlMs) == 'table' then return -1 end
          if currentTtlMs < tonumber(queueTtlMs) and type(redis.pcall('pexpire', queue, queueTtlMs)) == 'table' then
            return -1
          end
          local added = redis.pcall('zadd', queue, startedMicros, waiterId)
          if type(added) == 'table' then return -1 end
          local isNewQueue = currentTtlMs == -2
          if isNewQueue then redis.pcall('pexpire', queue, queueTtlMs) end
          local subscribed = isSubscribed(waiterId)
          redis.pcall('set', keepaliveKey(key, waiterId), subscribed and queueTtlMs or '', 'PX', queueTtlMs)
          local position = redis.pcall('zrank', queue, waiterId)
          if type(position) ~= 'number' then return -1 end
          if position >= 100 then
            local predecessor = redis.pcall('zrange', queue, position - 1, position - 1)[1]
            if predecessor and not isSubscribed(predecessor) then redis.pcall('zrem', queue, predecessor) end
          end
          if not subscribed then return -1 end
          if added == 1 and position > 0 then return position end
          local canPop = not redis.pcall('zpopmin', queue, 0).err
          local canPublish = type(redis.pcall('publish', 'redlock:free:', '')) ~= 'table'
          return canPop and canPublish and position or -1
        end
        position = enqueue(key, waiterId, waitedMs, queueTtlMs)
      end
    elseif waiterId ~= '' then
      local function dequeue(key, waiterId)
        redis.pcall('zrem', queueKey(key), waiterId)
        redis.pcall('del', keepaliveKey(key, waiterId))
      end
      dequeue(key, waiterId)
    end
    local function channelName(waiterId)
      return 'redlock:free:' .. string.sub(waiterId, 1, 12)
    end
    local function isSubscribed(waiterId)
      local reply = redis.pcall('pubsub', 'numsub', channelName(waiterId))
      return reply.err ~= nil or reply[2] > 0
    end
    local function notify(waiterId, key, prefix)
      if not isSubscribed(waiterId) then return false end
      local message = prefix .. string.sub(waiterId, 12 + 1) .. ':' .. key
      local receivers = redis.pcall('publish', channelName(waiterId), message)
      if type(receivers) == 'table' then return nil end
      return receivers > 0
    end
    local function reserveForNextWaiter(key)
      for _ = 1, 1000 do
        local waiterId = redis.pcall('zpopmin', queueKey(key))[1]
        if not waiterId then return end
        local delivered = notify(waiterId, key, '')
        if delivered == nil then return end
        if delivered then
          redis.pcall('set', key, 'next:' .. waiterId, 'PX', 250, 'NX')
          local runnerUp = redis.pcall('zrange', queueKey(key), 0, 0)[1]
          local keepaliveTtlMs = runnerUp and tonumber(redis.pcall('get', keepaliveKey(key, runnerUp)) or '')
          if keepaliveTtlMs and keepaliveTtlMs > 1500 then notify(runnerUp, key, '!') end
          return
        end
      end
    end
    local function cancelReservation(key, waiterId)
      local reservation = 'next:' .. waiterId
      local value = redis.pcall('getrange', key, 0, #reservation)
      if type(value) == 'table' then value = redis.pcall('get', key) or '' end
      if value ~= reservation then return value == '' end
      redis.pcall('del', key)
      return true
    end
    local isFree = deletedCount == #KEYS or cancelReservation(key, waiterId)
    if isFree and position ~= 0 then reserveForNextWaiter(key) end
  end
end
return removedCount
`,
  repair: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local proof = table.remove(ARGV)
local membershipField = string.sub(proof, 1, 13)
local admission = string.sub(proof, 13 + 1, 33)
if #proof > 33 then
  local function checkSameServer(replicationId)
    local info = redis.pcall('info', 'replication')
    if type(info) == 'string' and not string.find(info, 'master_replid:' .. replicationId, 1, true) then
      return { err = 'REPLACED' .. ' the server now has the data of another server' }
    end
    return nil
  end
  local failure = checkSameServer(string.sub(proof, 33 + 1))
  if failure then return failure end
end
if proof ~= '' then
  local stored = redis.call('hget', 'redlock:guard', membershipField)
  if stored ~= admission then
    local function refuseProof(stored, presented)
      if stored and string.sub(stored, 1, 12) == string.sub(presented, 1, 12) then
        return { err = 'OUTDATED' .. ' the crash vector has changed' }
      end
      return { 'not-admitted' }
    end
    return refuseProof(stored, admission)
  end
end
local function revocationKey(key, token)
  return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key .. ' revoked ' .. string.sub(token, 1, 23)
end
local function isRevoked(key, token)
  return redis.pcall('exists', revocationKey(key, token)) == 1
end
local cachedNowMs = nil
local function nowMs()
  if not cachedNowMs then
    local time = redis.call('time')
    cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
  end
  return cachedNowMs
end
local function isReaderToken(text, start)
  local kindAt = (start or 1) + 14
  return string.sub(text, kindAt, kindAt + 4 - 1) == '8fff'
end
local function startsLikeToken(value)
  return string.sub(value, 9, 9) == '-' and string.sub(value, 24, 24) == '-'
    and string.sub(value, 36 + 1, 36 + 1) == ' '
end
local function isToken(value)
  local length = #value
  if length > 158 or length <= 36 + 1 + 21 then return false end
  local timestampAt = length - 21 + 1
  return startsLikeToken(value)
    and string.find(value, ' ', 36 + 2, true) == timestampAt
    and string.sub(value, timestampAt + 11, timestampAt + 11) == 'T'
    and string.sub(value, length) == 'Z'
end
local function holderIdOf(token)
  return string.sub(token, 1, 8)
end
local function isReservation(value)
  return string.sub(value, 1, #'next:') == 'next:'
end
local function listEntry(token, expiryMs)
  return token .. '@' .. string.format('%.0f', expiryMs)
end
local function parseEntry(list, start)
  local separatorAt = string.find(list, '@', start, true) or #list
  local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
  return expiryMs, separatorAt, separatorAt + 13 + 2
end
local function isTokenList(value)
  local expiryMs, separatorAt = parseEntry(value, 1)
  return expiryMs > 0 and isToken(string.sub(value, 1, separatorAt - 1))
end
local function othersInList(list, ourTokens)
  local isOwnStart = {}
  for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end
  local others = { count = 0, lastExpiryMs = 0, areReaders = true }
  local now, runs, runStart, start = nowMs(), {}, 1, 1
  while start <= #list do
    local expiryMs, _, nextStart = parseEntry(list, start)
    if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
    if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end
    if isOwnStart[start] or expiryMs <= now then
      if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
      runStart = nextStart
    else
      others.count = others.count + 1
      if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
    end
    start = nextStart
  end
  if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
  others.text = table.concat(runs, ',')
  return others
end
local function numericHolderId(text, start)
  return tonumber(string.sub(text, start, start + 8 - 1), 16) or 0
end
local function expiriesKey(key)
  return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
end
local function offsetsKey(key)
  return 'redlock:waiting:' .. expiriesKey(key)
end
local function deleteIndex(key)
  redis.pcall('del', expiriesKey(key))
  redis.pcall('del', offsetsKey(key))
end
local function invalidateIndex(key)
  redis.call('setrange', key, 8 + 1, '1')
end
local function dropExpiredReaders(key)
  local earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
  while earliest[2] and tonumber(earliest[2]) <= nowMs() do
    if redis.pcall('zpopmin', expiriesKey(key)).err then return false end
    earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
  end
  return true
end
local function othersInIndex(key, ourTokens)
  local header = redis.pcall('getrange', key, 8, 8 + #'-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' - 1)
  if header ~= '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' then return nil end
  local listLength = redis.pcall('setrange', key, 0, '')
  local maxLength = redis.pcall('hget', offsetsKey(key), 'longest')
  if type(listLength) ~= 'number' or type(maxLength) ~= 'string' then return nil end
  if listLength > tonumber(maxLength) then
    deleteIndex(key)
    return nil
  end
  local now = nowMs()
  if not dropExpiredReaders(key) then return nil end
  local others = { listLength = listLength, ourTokens = ourTokens, offsets = {}, lastExpiryMs = 0, areReaders = true }
  local ownLiveCount = 0
  for _, token in ipairs(ourTokens) do
    local offset = redis.pcall('hget', offsetsKey(key), token)
    local entry = offset and redis.pcall('getrange', key, offset, offset + #token + 13) or ''
    if string.sub(entry, 1, #token) == token then
      local expiryMs = tonumber(string.sub(entry, #token + 2))
      others.offsets[token] = offset
      others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs)
      if expiryMs > now then ownLiveCount = ownLiveCount + 1 end
    end
  end
  local latest = redis.pcall('zrange', expiriesKey(key), -1 - ownLiveCount, -1, 'WITHSCORES')
  local lastRank = redis.pcall('zrank', expiriesKey(key), latest[#latest - 1] or '')
  if type(lastRank) ~= 'number' then return nil end
  others.count = lastRank + 1 - ownLiveCount
  for i = 1, #latest, 2 do
    if not others.offsets[latest[i]] then others.lastExpiryMs = tonumber(latest[i + 1]) end
  end
  return others
end
local function updateIndexedList(key, others, token, expiryMs, ttlMs)
  local isComplete = true
  local function updateIndex(...)
    isComplete = type(redis.pcall(...)) == 'number' and isComplete
  end
  if token then
    redis.call('setrange', key, others.listLength, ',' .. listEntry(token, expiryMs))
    updateIndex('zadd', expiriesKey(key), expiryMs, token)
    updateIndex('hset', offsetsKey(key), token, others.listLength + 1)
    if not others.ownExpiryMs then updateIndex('hset', offsetsKey(key), 'name', numericHolderId(token, 1)) end
  end
  for _, ownToken in ipairs(others.ourTokens) do
    local offset = others.offsets[ownToken]
    if offset then
      redis.call('setrange', key, offset + 36 - #'000000000000', '000000000000')
      redis.call('setrange', key, offset + #ownToken + 1, '1000000000000')
      if ownToken ~= token then updateIndex('zrem', expiriesKey(key), ownToken) end
    end
  end
  updateIndex('pexpire', expiriesKey(key), ttlMs)
  updateIndex('pexpire', offsetsKey(key), ttlMs)
  if not isComplete then invalidateIndex(key) end
end
local function mayBuildIndex(key)
  local builtMs = redis.pcall('hget', offsetsKey(key), 'made')
  if type(builtMs) == 'table' or builtMs and nowMs() - builtMs < 10000 then return false end
  return type(redis.pcall('setrange', key, 0, '')) == 'number'
end
local function writeIndexedList(key, entries, ttlMs)
  local header = holderIdOf(entries) .. '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' .. ','
  local list = header .. entries
  redis.call('set', key, list, 'PX', ttlMs)
  local expiries, offsets = expiriesKey(key), offsetsKey(key)
  deleteIndex(key)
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
local function writeHolders(key, others, token, expiryMs)
  local remainingMs = math.max(others.lastExpiryMs, expiryMs or 0) - nowMs()
  if remainingMs <= 0 then return redis.call('del', key) end
  local ttlMs = string.format('%.0f', remainingMs)
  if others.offsets then
    if redis.pcall('pexpire', key, ttlMs) == 1 then return updateIndexedList(key, others, token, expiryMs, ttlMs) end
    others = othersInList(redis.call('get', key), others.ourTokens)
  end
  local value = others.text
  if token then value = value .. (value == '' and '' or ',') .. listEntry(token, expiryMs) end
  if not string.find(value, ',', 1, true) then value = string.sub(value, 1, string.find(value, '@', 1, true) - 1) end
  if #value >= 2000 and others.areReaders and mayBuildIndex(key) then
    return writeIndexedList(key, value, ttlMs)
  end
  return redis.call('set', key, value, 'PX', ttlMs)
end
local token, ttlMs = ARGV[1], tonumber(ARGV[2])
local function readHolders(key)
  local others = isReaderToken(token) and othersInIndex(key, { token })
  if not others then
    local value = redis.pcall('get', key)
    if type(value) == 'table' then return false end
    if not value or isReservation(value) then return true end
    local keyTtlMs = redis.call('pttl', key)
    local list = isToken(value) and listEntry(value, nowMs() + keyTtlMs) or value
    if keyTtlMs < 0 or not isTokenList(list) then return false end
    others = othersInList(list, { token })
    others.areReaders = others.areReaders and isReaderToken(token)
  end
  return others.count < 1000, others
end
local otherHolders = {}
for i, key in ipairs(KEYS) do
  local hasRoom, others = readHolders(key)
  if not hasRoom or isRevoked(key, token) then return 0 end
  otherHolders[i] = others or false
end
for i, key in ipairs(KEYS) do
  local others = otherHolders[i]
  if others then
    writeHolders(key, others, token, math.max(nowMs() + ttlMs, others.ownExpiryMs or 0))
  else
    redis.call('set', key, token, 'PX', ARGV[2])
  end
end
return #KEYS
`,
  verify: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local proof = table.remove(ARGV)
local membershipField = string.sub(proof, 1, 13)
local admission = string.sub(proof, 13 + 1, 33)
if #proof > 33 then
  local function checkSameServer(replicationId)
    local info = redis.pcall('info', 'replication')
    if type(info) == 'string' and not string.find(info, 'master_replid:' .. replicationId, 1, true) then
      return { err = 'REPLACED' .. ' the server now has the data of another server' }
    end
    return nil
  end
  local failure = checkSameServer(string.sub(proof, 33 + 1))
  if failure then return failure end
end
local cachedNowMs = nil
local function nowMs()
  if not cachedNowMs then
    local time = redis.call('time')
    cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
  end
  return cachedNowMs
end
local function isReaderToken(text, start)
  local kindAt = (start or 1) + 14
  return string.sub(text, kindAt, kindAt + 4 - 1) == '8fff'
end
local function findLock(key, ourTokens)
  local others = nil
  if isReaderToken(ourTokens[1]) then
    local function expiriesKey(key)
      return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
    end
    local function offsetsKey(key)
      return 'redlock:waiting:' .. expiriesKey(key)
    end
    local function deleteIndex(key)
      redis.pcall('del', expiriesKey(key))
      redis.pcall('del', offsetsKey(key))
    end
    local function dropExpiredReaders(key)
      local earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
      while earliest[2] and tonumber(earliest[2]) <= nowMs() do
        if redis.pcall('zpopmin', expiriesKey(key)).err then return false end
        earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
      end
      return true
    end
    local function othersInIndex(key, ourTokens)
      local header = redis.pcall('getrange', key, 8, 8 + #'-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' - 1)
      if header ~= '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' then return nil end
      local listLength = redis.pcall('setrange', key, 0, '')
      local maxLength = redis.pcall('hget', offsetsKey(key), 'longest')
      if type(listLength) ~= 'number' or type(maxLength) ~= 'string' then return nil end
      if listLength > tonumber(maxLength) then
        deleteIndex(key)
        return nil
      end
      local now = nowMs()
      if not dropExpiredReaders(key) then return nil end
      local others = { listLength = listLength, ourTokens = ourTokens, offsets = {}, lastExpiryMs = 0, areReaders = true }
      local ownLiveCount = 0
      for _, token in ipairs(ourTokens) do
        local offset = redis.pcall('hget', offsetsKey(key), token)
        local entry = offset and redis.pcall('getrange', key, offset, offset + #token + 13) or ''
        if string.sub(entry, 1, #token) == token then
          local expiryMs = tonumber(string.sub(entry, #token + 2))
          others.offsets[token] = offset
          others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs)
          if expiryMs > now then ownLiveCount = ownLiveCount + 1 end
        end
      end
      local latest = redis.pcall('zrange', expiriesKey(key), -1 - ownLiveCount, -1, 'WITHSCORES')
      local lastRank = redis.pcall('zrank', expiriesKey(key), latest[#latest - 1] or '')
      if type(lastRank) ~= 'number' then return nil end
      others.count = lastRank + 1 - ownLiveCount
      for i = 1, #latest, 2 do
        if not others.offsets[latest[i]] then others.lastExpiryMs = tonumber(latest[i + 1]) end
      end
      return others
    end
    others = othersInIndex(key, ourTokens)
  end
  if not others then
    local value = redis.pcall('get', key)
    if value == ourTokens[1] then return 'own' end
    if type(value) == 'table' then
      if string.find(value.err, 'WRONGTYPE', 1, true) then return 'gone' end
      value = redis.call('get', key)
    end
    if not value then return 'gone' end
    for _, token in ipairs(ourTokens) do
      if value == token then return 'sole' end
    end
    local function startsLikeToken(value)
      return string.sub(value, 9, 9) == '-' and string.sub(value, 24, 24) == '-'
        and string.sub(value, 36 + 1, 36 + 1) == ' '
    end
    local function isToken(value)
      local length = #value
      if length > 158 or length <= 36 + 1 + 21 then return false end
      local timestampAt = length - 21 + 1
      return startsLikeToken(value)
        and string.find(value, ' ', 36 + 2, true) == timestampAt
        and string.sub(value, timestampAt + 11, timestampAt + 11) == 'T'
        and string.sub(value, length) == 'Z'
    end
    local function parseEntry(list, start)
      local separatorAt = string.find(list, '@', start, true) or #list
      local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
      return expiryMs, separatorAt, separatorAt + 13 + 2
    end
    local function isTokenList(value)
      local expiryMs, separatorAt = parseEntry(value, 1)
      return expiryMs > 0 and isToken(string.sub(value, 1, separatorAt - 1))
    end
    local function othersInList(list, ourTokens)
      local isOwnStart = {}
      for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end
      local others = { count = 0, lastExpiryMs = 0, areReaders = true }
      local now, runs, runStart, start = nowMs(), {}, 1, 1
      while start <= #list do
        local expiryMs, _, nextStart = parseEntry(list, start)
        if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
        if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end
        if isOwnStart[start] or expiryMs <= now then
          if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
          runStart = nextStart
        else
          others.count = others.count + 1
          if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
        end
        start = nextStart
      end
      if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
      others.text = table.concat(runs, ',')
      return others
    end
    if not isTokenList(value) then return 'gone' end
    others = othersInList(value, ourTokens)
  end
  if not others.ownExpiryMs or others.ownExpiryMs <= nowMs() then return 'gone' end
  if others.count == 0 then return 'sole' end
  return others.areReaders and 'shared' or 'unclear', others
end
local isHeld, isUnclear = true, false
for _, key in ipairs(KEYS) do
  local state = findLock(key, ARGV)
  isHeld = isHeld and state ~= 'gone' and state ~= 'unclear'
  isUnclear = isUnclear or state == 'unclear'
end
if isHeld then return 1 end
if proof ~= '' then
  local stored = redis.call('hget', 'redlock:guard', membershipField)
  if stored ~= admission then
    local function refuseProof(stored, presented)
      if stored and string.sub(stored, 1, 12) == string.sub(presented, 1, 12) then
        return { err = 'OUTDATED' .. ' the crash vector has changed' }
      end
      return { 'not-admitted' }
    end
    return refuseProof(stored, admission)
  end
end
return isUnclear and { 'unclear' } or 0
`,
  writeFencingToken: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local proof = table.remove(ARGV)
local membershipField = string.sub(proof, 1, 13)
local admission = string.sub(proof, 13 + 1, 33)
if #proof > 33 then
  local function checkSameServer(replicationId)
    local info = redis.pcall('info', 'replication')
    if type(info) == 'string' and not string.find(info, 'master_replid:' .. replicationId, 1, true) then
      return { err = 'REPLACED' .. ' the server now has the data of another server' }
    end
    return nil
  end
  local failure = checkSameServer(string.sub(proof, 33 + 1))
  if failure then return failure end
end
if proof ~= '' then
  local stored = redis.call('hget', 'redlock:guard', membershipField)
  if stored ~= admission then
    local function refuseProof(stored, presented)
      if stored and string.sub(stored, 1, 12) == string.sub(presented, 1, 12) then
        return { err = 'OUTDATED' .. ' the crash vector has changed' }
      end
      return { 'not-admitted' }
    end
    return refuseProof(stored, admission)
  end
end
local cachedNowMs = nil
local function nowMs()
  if not cachedNowMs then
    local time = redis.call('time')
    cachedNowMs = time[1] * 1000 + math.floor(time[2] / 1000)
  end
  return cachedNowMs
end
local function isReaderToken(text, start)
  local kindAt = (start or 1) + 14
  return string.sub(text, kindAt, kindAt + 4 - 1) == '8fff'
end
local function findLock(key, ourTokens)
  local others = nil
  if isReaderToken(ourTokens[1]) then
    local function expiriesKey(key)
      return 'redlock:waiting:redlock:waiting:redlock:waiting:' .. key
    end
    local function offsetsKey(key)
      return 'redlock:waiting:' .. expiriesKey(key)
    end
    local function deleteIndex(key)
      redis.pcall('del', expiriesKey(key))
      redis.pcall('del', offsetsKey(key))
    end
    local function dropExpiredReaders(key)
      local earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
      while earliest[2] and tonumber(earliest[2]) <= nowMs() do
        if redis.pcall('zpopmin', expiriesKey(key)).err then return false end
        earliest = redis.pcall('zrange', expiriesKey(key), 0, 0, 'WITHSCORES')
      end
      return true
    end
    local function othersInIndex(key, ourTokens)
      local header = redis.pcall('getrange', key, 8, 8 + #'-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' - 1)
      if header ~= '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000' then return nil end
      local listLength = redis.pcall('setrange', key, 0, '')
      local maxLength = redis.pcall('hget', offsetsKey(key), 'longest')
      if type(listLength) ~= 'number' or type(maxLength) ~= 'string' then return nil end
      if listLength > tonumber(maxLength) then
        deleteIndex(key)
        return nil
      end
      local now = nowMs()
      if not dropExpiredReaders(key) then return nil end
      local others = { listLength = listLength, ourTokens = ourTokens, offsets = {}, lastExpiryMs = 0, areReaders = true }
      local ownLiveCount = 0
      for _, token in ipairs(ourTokens) do
        local offset = redis.pcall('hget', offsetsKey(key), token)
        local entry = offset and redis.pcall('getrange', key, offset, offset + #token + 13) or ''
        if string.sub(entry, 1, #token) == token then
          local expiryMs = tonumber(string.sub(entry, #token + 2))
          others.offsets[token] = offset
          others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs)
          if expiryMs > now then ownLiveCount = ownLiveCount + 1 end
        end
      end
      local latest = redis.pcall('zrange', expiriesKey(key), -1 - ownLiveCount, -1, 'WITHSCORES')
      local lastRank = redis.pcall('zrank', expiriesKey(key), latest[#latest - 1] or '')
      if type(lastRank) ~= 'number' then return nil end
      others.count = lastRank + 1 - ownLiveCount
      for i = 1, #latest, 2 do
        if not others.offsets[latest[i]] then others.lastExpiryMs = tonumber(latest[i + 1]) end
      end
      return others
    end
    others = othersInIndex(key, ourTokens)
  end
  if not others then
    local value = redis.pcall('get', key)
    if value == ourTokens[1] then return 'own' end
    if type(value) == 'table' then
      if string.find(value.err, 'WRONGTYPE', 1, true) then return 'gone' end
      value = redis.call('get', key)
    end
    if not value then return 'gone' end
    for _, token in ipairs(ourTokens) do
      if value == token then return 'sole' end
    end
    local function startsLikeToken(value)
      return string.sub(value, 9, 9) == '-' and string.sub(value, 24, 24) == '-'
        and string.sub(value, 36 + 1, 36 + 1) == ' '
    end
    local function isToken(value)
      local length = #value
      if length > 158 or length <= 36 + 1 + 21 then return false end
      local timestampAt = length - 21 + 1
      return startsLikeToken(value)
        and string.find(value, ' ', 36 + 2, true) == timestampAt
        and string.sub(value, timestampAt + 11, timestampAt + 11) == 'T'
        and string.sub(value, length) == 'Z'
    end
    local function parseEntry(list, start)
      local separatorAt = string.find(list, '@', start, true) or #list
      local expiryMs = tonumber(string.sub(list, separatorAt + 1, separatorAt + 13)) or 0
      return expiryMs, separatorAt, separatorAt + 13 + 2
    end
    local function isTokenList(value)
      local expiryMs, separatorAt = parseEntry(value, 1)
      return expiryMs > 0 and isToken(string.sub(value, 1, separatorAt - 1))
    end
    local function othersInList(list, ourTokens)
      local isOwnStart = {}
      for _, token in ipairs(ourTokens) do isOwnStart[string.find(list, token .. '@', 1, true) or 0] = true end
      local others = { count = 0, lastExpiryMs = 0, areReaders = true }
      local now, runs, runStart, start = nowMs(), {}, 1, 1
      while start <= #list do
        local expiryMs, _, nextStart = parseEntry(list, start)
        if isOwnStart[start] then others.ownExpiryMs = math.max(others.ownExpiryMs or 0, expiryMs) end
        if expiryMs > now and not isReaderToken(list, start) then others.areReaders = false end
        if isOwnStart[start] or expiryMs <= now then
          if runStart < start then table.insert(runs, string.sub(list, runStart, start - 2)) end
          runStart = nextStart
        else
          others.count = others.count + 1
          if expiryMs > others.lastExpiryMs then others.lastExpiryMs = expiryMs end
        end
        start = nextStart
      end
      if runStart <= #list then table.insert(runs, string.sub(list, runStart)) end
      others.text = table.concat(runs, ',')
      return others
    end
    if not isTokenList(value) then return 'gone' end
    others = othersInList(value, ourTokens)
  end
  if not others.ownExpiryMs or others.ownExpiryMs <= nowMs() then return 'gone' end
  if others.count == 0 then return 'sole' end
  return others.areReaders and 'shared' or 'unclear', others
end
local token, fencingToken = ARGV[1], tonumber(ARGV[2])
for _, key in ipairs(KEYS) do
  if findLock(key, { token }) == 'gone' then return { 'gone' } end
end
if fencingToken > tonumber(redis.call('hget', 'redlock:guard', 'highest') or '0') then
  redis.call('hset', 'redlock:guard', 'highest', string.format('%.0f', fencingToken))
end
return { 'accepted' }
`,
  writeGuard: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local guardKey = KEYS[1]
local expectedState, newState, incarnation = ARGV[1], ARGV[2], ARGV[3]
local minFencingToken, hasUnknownFencingTokens = tonumber(ARGV[4]), ARGV[5]
local format, state, highest = unpack(redis.call('hmget', guardKey, 'format', 'memory', 'highest'))
if format and format ~= '2' or (state or '') ~= expectedState then return 0 end
if hasUnknownFencingTokens == '1' then
  local time = redis.call('time')
  local clockMicros = tonumber(time[1]) * 1000000 + tonumber(time[2])
  minFencingToken = math.max(minFencingToken, clockMicros + 60000000)
end
local write = { 'hset', guardKey, 'format', '2', 'memory', newState, 'life', incarnation }
local function addField(name, value)
  table.insert(write, name)
  table.insert(write, value)
end
if minFencingToken > tonumber(highest or '0') then addField('highest', string.format('%.0f', minFencingToken)) end
for i = 6, #ARGV, 2 do
  addField(ARGV[i], ARGV[i + 1])
  addField('claim' .. ARGV[i], '')
end
local result = redis.pcall(unpack(write))
if type(result) == 'table' then
  if not string.find(result.err, 'OOM', 1, true) then return result end
  redis.pcall('hdel', guardKey, 'none')
  redis.call(unpack(write))
end
return 1
`,
  writePlainKeys: `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end
local token, ttlMs, maxReplacedMs = ARGV[1], ARGV[2], tonumber(ARGV[3])
local isReplaceable = { [token] = true }
for i = 4, #ARGV do isReplaceable[ARGV[i]] = true end
local blockers = {}
for _, key in ipairs(KEYS) do
  local keyType = redis.call('type', key).ok
  if keyType ~= 'none' then
    if keyType ~= 'string' or redis.call('pttl', key) == -1 then return 'data' end
    local value = redis.call('get', key)
    if not isReplaceable[value] then table.insert(blockers, string.sub(value, 1, 256)) end
  end
end
if #blockers == 0 then
  for _, key in ipairs(KEYS) do
    local isOvertaken = maxReplacedMs and redis.call('pttl', key) > maxReplacedMs and redis.call('get', key) == token
    if not isOvertaken then redis.call('set', key, token, 'PX', ttlMs) end
  end
end
return blockers
`,
};

type ScriptName =
  | 'acquireMulti'
  | 'acquireMutex'
  | 'acquirePermit'
  | 'acquireReader'
  | 'assignRunId'
  | 'checkGuardWrite'
  | 'deleteOrphan'
  | 'deletePlainKeys'
  | 'extend'
  | 'leaveQueues'
  | 'mergeLocks'
  | 'probeRestrictions'
  | 'probeWrites'
  | 'readGuard'
  | 'readKey'
  | 'readLocks'
  | 'release'
  | 'repair'
  | 'verify'
  | 'writeFencingToken'
  | 'writeGuard'
  | 'writePlainKeys';

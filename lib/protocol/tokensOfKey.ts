import { CLOCK_MS } from './clock';
import { BESIDE_LOCK, KIND_OF } from './lockKind';
import { HEAD_LENGTH, IS_TOKEN, SECRET_LENGTH } from './lockValue';
import { numberAt } from './nameReaders';

/** The length of the end of one of several tokens, by the master's clock in ms. */
const END_LENGTH = 13;

/** The length of a list of about 25 readers. A longer one gets an index. */
export const LONG = 2000;

/** To make an index of a thousand readers takes 2 ms. So there is one more at most in so many ms, if commit 481c692 writes lists, too. */
const REMADE_MS = 10_000;

/** What follows the first 8 characters of a list with an index. It is a token that has ended long ago. */
const INDEXED = '-0000-8fff-8000-000000000000 index 2026-01-01T00:00:00Z@1000000000000';

/**
 * A key has one token, or several: those of readers, and others since a recovery. Several have commas between them, and each
 * has `@` and its own end after it. A short lock must not last as long as another one.
 *
 * A thousand readers may share a key, and a master does nothing else while a script runs: 1 ms, if it looked at each of them.
 * So a long list of readers has an _index_ of two keys, and a reader changes only its part of the list. A sorted set has the tokens
 * by their ends, and a hash has the place of each one in the list.
 *
 * The list stays the truth. A process without the index, as of commit 481c692, writes the whole list, and leaves out what has
 * ended. So {@link INDEXED} is gone then, and the index counts no more.
 */
export const TOKENS_OF_KEY = `
${CLOCK_MS}
${KIND_OF}
${IS_TOKEN}
local function withEnd(token, endMs)
  return token .. '@' .. string.format('%.0f', endMs)
end

local find, sub = string.find, string.sub
-- The end of one of several tokens, and where the next one begins. What is no token has ended.
local function endAt(value, at)
  local mark = find(value, '@', at, true) or #value
  return tonumber(sub(value, mark + 1, mark + ${END_LENGTH})) or 0, mark + ${END_LENGTH + 2}
end

local function hasSeveral(value)
  local endMs, after = endAt(value, 1)
  -- No other data begins like this.
  return endMs > 0 and isToken(sub(value, 1, after - ${END_LENGTH + 3}))
end

local function eachToken(value, visit)
  local at = 1
  while at <= #value do
    local endMs, after = endAt(value, at)
    visit(sub(value, at, after - ${END_LENGTH + 3}), endMs)
    at = after
  end
end

local function endsOf(key)
  return '${BESIDE_LOCK}' .. key
end
local function indexOf(key)
  return 'redlock:waiting:' .. endsOf(key)
end
-- The same as \`without\`, by the index. Returns nil where there is none, or where the login may not use it.
local function withoutByIndex(key, ours)
  if redis.pcall('getrange', key, 8, ${7 + INDEXED.length}) ~= '${INDEXED}' then return nil end
  -- This changes nothing. A master refuses it if its memory is full.
  local length, longest = redis.pcall('setrange', key, 0, ''), redis.pcall('hget', indexOf(key), 'longest')
  if type(length) ~= 'number' or type(longest) ~= 'string' then return nil end
  if length > tonumber(longest) then
    -- Most of the tokens have ended.
    redis.pcall('del', endsOf(key), indexOf(key))
    return nil
  end
  local ends, nowMs = endsOf(key), clockMs()
  local first = redis.pcall('zrange', ends, 0, 0, 'WITHSCORES')
  while first[2] and tonumber(first[2]) <= nowMs do
    if redis.pcall('zpopmin', ends)['err'] then return nil end
    first = redis.pcall('zrange', ends, 0, 0, 'WITHSCORES')
  end
  local found, others = 0, { length = length, ours = ours, places = {}, lastMs = 0, areReaders = true }
  for _, token in ipairs(ours) do
    local place = redis.pcall('hget', indexOf(key), token)
    local text = place and redis.pcall('getrange', key, place, place + #token + ${END_LENGTH}) or ''
    -- Otherwise it was released.
    if sub(text, 1, #token) == token then
      local endMs = tonumber(sub(text, #token + 2))
      others.places[token] = place
      others.ownMs = math.max(others.ownMs or 0, endMs)
      if endMs > nowMs then found = found + 1 end
    end
  end
  local last = redis.pcall('zrange', ends, -1 - found, -1, 'WITHSCORES')
  local rank = redis.pcall('zrank', ends, last[#last - 1] or '')
  if type(rank) ~= 'number' then return nil end
  others.count = rank + 1 - found
  for i = 1, #last, 2 do
    if not others.places[last[i]] then others.lastMs = tonumber(last[i + 1]) end
  end
  return others
end

-- The same as \`writeTokens\`, after \`withoutByIndex\`.
local function writeByIndex(key, others, token, endMs, ttl)
  local ends, index, isRight = endsOf(key), indexOf(key), true
  local function change(...)
    isRight = type(redis.pcall(...)) == 'number' and isRight
  end
  if token then
    redis.call('setrange', key, others.length, ',' .. withEnd(token, endMs))
    change('zadd', ends, endMs, token)
    change('hset', index, token, others.length + 1)
    if not others.ownMs then change('hset', index, 'name', ${numberAt('token')}) end
  end
  for _, one in ipairs(others.ours) do
    local place = others.places[one]
    if place then
      -- It has ended long ago then, and is the token of nobody.
      redis.call('setrange', key, place + ${SECRET_LENGTH - 12}, '${'0'.repeat(12)}')
      redis.call('setrange', key, place + #one + 1, '${'1'.padEnd(END_LENGTH, '0')}')
      if one ~= token then change('zrem', ends, one) end
    end
  end
  change('pexpire', ends, ttl)
  change('pexpire', index, ttl)
  if not isRight then redis.call('setrange', key, 9, '1') end
end

local function mayMakeIndex(key)
  local madeMs = redis.pcall('hget', indexOf(key), 'made')
  if type(madeMs) == 'table' or madeMs and clockMs() - madeMs < ${REMADE_MS} then return false end
  return type(redis.pcall('setrange', key, 0, '')) == 'number'
end

-- For a list that was just written.
local function makeIndex(key, list, ttl)
  local ends, index, at, sum = endsOf(key), indexOf(key), ${10 + INDEXED.length}, 0
  redis.pcall('del', ends, index)
  -- Nothing is to stay for ever.
  local isRight = type(redis.pcall('pexpire', ends, ttl)) == 'number'
  while isRight and at <= #list do
    local endMs, after = endAt(list, at)
    local token = sub(list, at, after - ${END_LENGTH + 3})
    isRight = type(redis.pcall('zadd', ends, endMs, token)) == 'number'
    redis.pcall('hset', index, token, at - 1)
    sum = sum + ${numberAt('token')}
    at = after
  end
  redis.pcall('hset', index, 'longest', 2 * #list, 'made', clockMs(), 'name', sum)
  redis.pcall('pexpire', ends, ttl)
  redis.pcall('pexpire', index, ttl)
  if not isRight then redis.call('setrange', key, 9, '1') end
end

-- What several tokens are without ours, and without those that have ended: their text, how many, when the last one ends,
-- whether all are readers, and when the last of ours ends; nil where there is none.
local function without(value, ours)
  local places = {}
  for _, token in ipairs(ours) do places[find(value, token .. '@', 1, true) or 0] = true end
  local nowMs, texts, count, lastMs, areReaders, ownMs = clockMs(), {}, 0, 0, true, nil
  local at, from, size = 1, 1, #value
  while at <= size do
    local endMs, after = endAt(value, at)
    local isOurs = places[at]
    if isOurs then ownMs = math.max(ownMs or 0, endMs) end
    if endMs > nowMs and not isReader(value, at) then areReaders = false end
    if isOurs or endMs <= nowMs then
      if from < at then table.insert(texts, sub(value, from, at - 2)) end
      from = after
    else
      count = count + 1
      if endMs > lastMs then lastMs = endMs end
    end
    at = after
  end
  if from <= size then table.insert(texts, sub(value, from)) end
  return { text = table.concat(texts, ','), count = count, lastMs = lastMs, areReaders = areReaders, ownMs = ownMs }
end

local function deleteTokens(key)
  redis.call('del', key)
  if isReader(ARGV[1]) then redis.pcall('del', endsOf(key), indexOf(key)) end
end

-- Writes what \`without\` has returned, and one more token where there is one.
local function writeTokens(key, others, token, endMs)
  local untilMs, nowMs = math.max(others.lastMs, endMs or 0), clockMs()
  if untilMs <= nowMs then return deleteTokens(key) end
  local ttl = string.format('%.0f', untilMs - nowMs)
  if others.places then
    if redis.pcall('pexpire', key, ttl) == 1 then return writeByIndex(key, others, token, endMs, ttl) end
    others = without(redis.call('get', key), others.ours)
  end
  local value = others.text
  if token then value = value .. (value == '' and '' or ',') .. withEnd(token, endMs) end
  -- The end of a single token is that of its key.
  if not find(value, ',', 1, true) then value = sub(value, 1, find(value, '@', 1, true) - 1) end
  if #value < ${LONG} or not others.areReaders or not mayMakeIndex(key) then return redis.call('set', key, value, 'PX', ttl) end
  value = sub(value, 1, 8) .. '${INDEXED},' .. value
  redis.call('set', key, value, 'PX', ttl)
  makeIndex(key, value, ttl)
end
`;

/**
 * Adds each token of a key to a list: the key, the token and its remaining time in ms, -1 without an end. Returns an
 * error of the server.
 */
export const FIND_TOKENS = `
${TOKENS_OF_KEY}
local function findTokens(key, found)
  -- Other data may be long. Its beginning shows that it is no lock.
  local head = redis.pcall('getrange', key, 0, ${HEAD_LENGTH - 1})
  -- A key of another type is no lock. An unreadable key may be one.
  if type(head) == 'table' then return not string.find(head['err'], 'WRONGTYPE', 1, true) and head end
  if not beginsLikeToken(head) then return nil end
  local function add(token, left)
    if left == 0 or left < -1 then return end
    table.insert(found, key)
    table.insert(found, token)
    table.insert(found, left)
  end
  local value = redis.call('get', key)
  if isToken(value) then return add(value, redis.call('pttl', key)) end
  if not hasSeveral(value) then return nil end
  local nowMs = clockMs()
  eachToken(value, function(token, endMs) add(token, math.max(0, endMs - nowMs)) end)
end
`;

/**
 * Says what a key has of a lock:
 *
 * - `own`: its token
 * - `former`: a token that a master has to replace. It is a former one, or stands in a list in which all others have ended
 * - `shared`: the token of a reader among those of others
 * - `unclear`: its token among others that have not ended. It is not known which one is held
 * - `gone`: nothing
 *
 * Where there are others, `findLock` returns them as `writeTokens` takes them. ARGV has the token, and the former ones from
 * ARGV[5] on.
 */
export const FIND_LOCK = `
${TOKENS_OF_KEY}
local ours = { ARGV[1] }
for i = 5, #ARGV do table.insert(ours, ARGV[i]) end
local function findLock(key)
  local others = isReader(ARGV[1]) and withoutByIndex(key, ours)
  local value = not others and redis.pcall('get', key)
  if type(value) == 'table' then
    if string.find(value['err'], 'WRONGTYPE', 1, true) then return 'gone' end
    value = redis.call('get', key)
  end
  if not others then
    if not value then return 'gone' end
    if value == ARGV[1] then return 'own' end
    for _, token in ipairs(ours) do
      if value == token then return 'former' end
    end
    if not hasSeveral(value) then return 'gone' end
    others = without(value, ours)
  end
  if not others.ownMs or others.ownMs <= clockMs() then return 'gone' end
  if others.count == 0 then return 'former' end
  return others.areReaders and 'shared' or 'unclear', others
end
-- Deletes the token from a key, and leaves those of others. Returns whether the key had it, and those others.
local function takeOut(key)
  local found, others = findLock(key)
  if found == 'gone' then return false end
  if not others then
    deleteTokens(key)
  elseif not pcall(writeTokens, key, others) then
    -- A full master refuses SET where nothing was written before, and accepts this. A login may have no right to it.
    redis.pcall('pexpire', key, math.max(1, redis.call('pttl', key)))
    writeTokens(key, others)
  end
  return true, others
end
`;

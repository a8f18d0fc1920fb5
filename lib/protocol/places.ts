import { CLOCK_MS } from './clock';
import { LAST_PLACE, PLACE, QUEUE_OF } from './lockKind';
import { KEPT } from './lockValue';

/** A master looks at so many places of a semaphore at most for the first one that ends. There may be a thousand. */
const MOST_LOOKED_AT = 50;

/** With more places, a master notes which ones are free, or that none is. It would take it 0.5 ms to look at a thousand. */
const MOST_WITHOUT_NOTES = 50;

/** For scripts, where the token is not that of an exclusive lock: whether it is one of a semaphore without notes. */
export const HAS_FEW_PLACES = `(${LAST_PLACE} or ${MOST_WITHOUT_NOTES}) < ${MOST_WITHOUT_NOTES}`;

/** A refused caller gets the number of one of so many free places that are noted. */
const MOST_NAMED = 16;

/** The notes are forgotten after so many ms. */
const NOTED_MS = 1000;

/** For so many ms, others are told that no place is free. One may end early, and version 481c692 notes nothing. */
const NONE_MS = 50;

/**
 * For scripts: a sorted set has the numbers of the places that were released. Another key says that a search has found none. Needs
 * `KIND_OF`.
 */
export const NOTE_PLACES = `
${QUEUE_OF}
-- No lock has such a name, and no queue.
local function freeOf(key)
  return 'redlock:waiting:' .. queueOf(key)
end
-- For the release of a token.
local function noteFree(key, token)
  if (placesOf(token) or 0) <= ${MOST_WITHOUT_NOTES} then return end
  -- Tried before there is anything that would stay for ever.
  local isThere = redis.pcall('pexpire', freeOf(key), ${NOTED_MS})
  if type(isThere) == 'table' or type(redis.pcall('zadd', freeOf(key), 0, string.match(key, '%d+$'))) == 'table' then return end
  if isThere == 0 then redis.pcall('pexpire', freeOf(key), ${NOTED_MS}) end
end
`;

/**
 * For a script that was refused one place of a semaphore: returns the number of the next free one. Where none is free,
 * returns nil, the time in ms until the first one ends, -1 where none does, and how many places another holder knows, if it
 * is another number, and the beginnings of their tokens, unless there are many places. {@link KEPT} stands for these where a
 * place is kept for a waiter. Needs `KIND_OF`.
 */
export const FIND_PLACE = `
${CLOCK_MS}
${NOTE_PLACES}
local function searchPlace(key, places)
  local _, at = string.find(key, '${PLACE}', 1, true)
  local base, own = string.sub(key, 1, at), tonumber(string.sub(key, at + 1))
  -- The key of the place that comes so many after the one that was asked for.
  local function after(i)
    return base .. (own + i - 1) % places + 1
  end
  -- When the first place ends, and how many places another holder knows.
  local function soonestOf()
    local soonest, known, holders, kept = -1, places, '', nil
    for i = 0, (places < ${MOST_LOOKED_AT} and places or ${MOST_LOOKED_AT}) - 1 do
      local left, holder = redis.call('pttl', after(i)), redis.pcall('get', after(i))
      -- A place that is kept for a waiter will soon be held.
      if type(holder) == 'string' and string.sub(holder, 1, ${KEPT.length}) == '${KEPT}' then
        kept = '${KEPT}'
      elseif type(holder) == 'string' then
        if left >= 0 and (soonest < 0 or left < soonest) then soonest = left end
        if known == places then known = placesOf(holder) or places end
        holders = holders .. string.sub(holder, 1, 4)
      end
    end
    return soonest, known, kept or holders
  end
  -- One command for all of them.
  local function areTaken(first, last)
    local keys = {}
    for i = first, last do table.insert(keys, after(i)) end
    return redis.call('exists', unpack(keys)) == #keys
  end
  -- Mostly one of the next places is free. Each range is twice as long as the one before.
  local first, last = 0, 0
  while areTaken(first, last) do
    if last == places - 1 then return nil, soonestOf() end
    first = last + 1
    last = 2 * last + 2
    if last > places - 1 then last = places - 1 end
  end
  while first < last do
    local middle = math.floor((first + last) / 2)
    if areTaken(first, middle) then first = middle + 1 else last = middle end
  end
  return (own + first - 1) % places + 1
end
local function findPlace(key, places)
  if places <= ${MOST_WITHOUT_NOTES} then return searchPlace(key, places) end
  local _, at = string.find(key, '${PLACE}', 1, true)
  -- No lock has this name, either.
  local own, nowMs, none = tonumber(string.sub(key, at + 1)), clockMs(), 'redlock:waiting:' .. string.sub(key, 1, at) .. 'none' .. places
  for _ = 1, ${MOST_LOOKED_AT} do
    local free = redis.pcall('zrange', freeOf(key), 0, ${MOST_NAMED - 1})
    if #free == 0 then break end
    -- Callers that ask at the same time get different ones.
    local place = free[own % #free + 1]
    if tonumber(place) <= places and redis.call('exists', string.sub(key, 1, at) .. place) == 0 then return tonumber(place) end
    if redis.pcall('zrem', freeOf(key), place) ~= 1 then break end
  end
  local noted = redis.pcall('get', none)
  local endMs, other = string.match(type(noted) == 'string' and noted or '', '^(%d+) (%d+)$')
  if endMs then return nil, endMs - nowMs, tonumber(other) end
  local free, soonest, known = searchPlace(key, places)
  if soonest and soonest > 0 then
    redis.pcall('set', none, string.format('%.0f %d', nowMs + soonest, known), 'PX', math.min(soonest, ${NONE_MS}))
  end
  return free, soonest, known
end
`;

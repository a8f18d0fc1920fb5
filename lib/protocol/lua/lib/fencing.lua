-- Accepts a fencing token if it is higher than every token that this master has accepted, for any key. Returns the
-- reply of an acquire that has granted `keyCount` keys.
local function proposeFencingToken(proposal, keyCount)
  local highest = redis.call('hget', GUARD_KEY, 'highest') or '0'
  local time = redis.call('time')
  local nowMicros = time[1] * 1000000 + time[2]

  -- Proposals come from client clocks. The limit keeps one wrong clock from pushing all later tokens far ahead. A
  -- small step is always allowed, so that the counter can still advance if it is already ahead of this master's clock.
  local limit = math.max(tonumber(highest) + MAX_FENCING_STEP, nowMicros + MAX_CLOCK_LEAD_MICROS)
  if tonumber(proposal) <= tonumber(highest) or tonumber(proposal) > limit then
    return { keyCount, 'refused', highest }
  end

  redis.call('hset', GUARD_KEY, 'highest', proposal)
  return { keyCount, 'accepted' }
end

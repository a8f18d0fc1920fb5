import { HAND_OVER, KEPT_MS, READS, WAIT_BEGAN, WAIT_IN_QUEUE } from './queue';

/** A caller looks at so many waiters of a key. */
export const MOST_EARLIER = 16;

/**
 * For an acquire whose caller waits. Nobody hands over a lock that expires, so the nearest waiter would always be the next.
 * A caller that finds its keys free therefore hands one over, if a waiter for it came earlier and is not silent. The script
 * ends with a refusal then. A place of a semaphore is not handed over: the waiter may know fewer places.
 *
 * That refusal names each key as free, not as kept. One master may lack a held lock for good, and the lock must not seem to move.
 */
export const YIELD_KEYS = `
for _, key in ipairs(KEYS) do
  local oldest = redis.pcall('zrange', queueOf(key), 0, ${MOST_EARLIER - 1}, 'WITHSCORES')
  if oldest[1] and oldest[1] ~= waiter then
    local time = redis.pcall('time')
    if time['err'] or redis.pcall('exists', unpack(KEYS)) ~= 0 then break end
    ${HAND_OVER}
    ${READS}
    local since = ${WAIT_BEGAN}
    for at = 1, #oldest, 2 do
      if oldest[at] == waiter or tonumber(oldest[at + 1]) >= since then break end
      if waitsForPlace(oldest[at]) then break end
      if isListening(oldest[at]) and countsFor(key, oldest[at], waited) > 0 then
        for silent = 1, at - 2, 2 do leaveQueue(key, oldest[silent]) end
        handOver(key)
        break
      end
    end
    if redis.pcall('exists', key) == 1 then
      ${WAIT_IN_QUEUE}
      local rank, names = waitInQueue(key, waiter, waited, queueMs), ''
      for _ = 2, #KEYS do names = names .. ',' end
      return { 'taken', ${KEPT_MS}, rank, '', '', false, false, names }
    end
  end
end
`;

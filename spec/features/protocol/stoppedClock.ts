/**
 * Stops the clock that a script sees on a real server. Otherwise a reservation of 250 ms could expire before a stalled
 * test has read it, and no row could expect an exact TTL, or say what happens in the last millisecond of a lock.
 *
 * The server still runs every command, and applies its ACL and its memory limit. Only the times are translated: TIME
 * always gives the same instant, and each millisecond of a TTL is stored as a million.
 */

export const NOW_MS = 1_800_000_000_123;
export const NOW_MICROS = NOW_MS * 1000;

const ZEROS = '000000';
const SCALE = Number(`1${ZEROS}`);

/** The zeros are appended as text, so that the server still rejects a TTL that is not a whole number. */
const PRELUDE = `
local function withStoppedClock(call)
  return function(...)
    local words = { ... }
    if words[1] == 'pexpire' then words[3] = words[3] .. '${ZEROS}' end
    if words[1] == 'set' and words[4] == 'PX' then words[5] = words[5] .. '${ZEROS}' end
    local reply = call(unpack(words, 1, select('#', ...)))
    if words[1] == 'time' and not reply.err then return { '${Math.floor(NOW_MS / 1000)}', '${NOW_MICROS % 1_000_000}' } end
    if words[1] == 'pttl' and type(reply) == 'number' and reply >= 0 then return math.floor(reply / ${SCALE} + 0.5) end
    return reply
  end
end
local redis = setmetatable(
  { call = withStoppedClock(redis.call), pcall = withStoppedClock(redis.pcall) },
  { __index = redis }
)
`;

export function withStoppedClock(source: string): string {
  return PRELUDE + source;
}

/** The extra fraction is rounded away on reading. It lets a key exist with a TTL of 0. */
export function toServerTtl(ttlMs: number): number {
  return ttlMs * SCALE + 0.4 * SCALE;
}

export function fromServerTtl(serverTtlMs: number): number {
  return serverTtlMs < 0 ? serverTtlMs : Math.round(serverTtlMs / SCALE);
}

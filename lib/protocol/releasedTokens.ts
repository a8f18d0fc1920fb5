import { MARKER } from '../master/Script';
import { CLOCK_MS } from './clock';
import { BESIDE_LOCK } from './lockKind';
import { FIELD_LENGTH, MARK_LENGTH, TAKE_MARK, UNSOUND } from './record';

/**
 * A master may vote for one list while it gets the locks of another one. A lock may be released there after it was read on
 * another master, and before its copy arrives. Nobody would release that copy. So while locks are copied, the master notes
 * the tokens that it releases, and takes no copy of them. That is as if the release had come after the copy.
 *
 * A note is a key of its own, and needs the rights to the queues. Its value is the life: in another one, the master may have
 * forgotten that a holder wrote the token again.
 *
 * Two fields of the record spare the work at other times. Each has a time by the master's clock:
 *
 * - `copying`: until when releases are noted; empty for not at all
 * - `noted`: when the last note ends
 */

/** The noting goes on for so many ms after a step of a copy, and the notes for as long again. Then its process counts as gone. */
export const NOTED_MS = 2000;

/** The beginning of a token has more than 60 random bits, and is not its whole secret. */
const noteOf = (key: string, token: string): string =>
  `'${BESIDE_LOCK}' .. ${key} .. ' released ' .. string.sub(${token}, 1, 23)`;

/** `REQUIRE_MEMORY` for a script that deletes tokens: the first argument, and all from the fifth on. */
export const NOTE_RELEASE = `${TAKE_MARK}
local known = mark ~= '' and redis.call('hmget', '${MARKER}', string.sub(mark, 1, ${FIELD_LENGTH}), 'copying')
if known and known[1] ~= string.sub(mark, ${FIELD_LENGTH + 1}, ${MARK_LENGTH}) then return { '${UNSOUND}' } end
if known and known[2] and known[2] ~= '' then
  ${CLOCK_MS}
  if clockMs() < (tonumber(known[2]) or 0) then
    local endMs = known[2] + ${NOTED_MS}
    local leftMs = string.format('%.0f', endMs - clockMs())
    redis.pcall('hset', '${MARKER}', 'noted', string.format('%.0f', endMs))
    for _, key in ipairs(KEYS) do
      for i, token in ipairs(ARGV) do
        if i == 1 or i >= 5 then redis.pcall('set', ${noteOf('key', 'token')}, known[1], 'PX', leftMs) end
      end
    end
  else
    redis.pcall('hset', '${MARKER}', 'copying', '')
  end
end
`;

/** For a step of a copy, with `life`, `tag` and `clockMs`: takes the released locks out of ARGV, from the fifth on. */
export const LEAVE_OUT_RELEASED = `
redis.call('hset', '${MARKER}', 'copying', string.format('%.0f', clockMs() + ${NOTED_MS}))
if clockMs() < (tonumber(redis.call('hget', '${MARKER}', 'noted') or '') or 0) then
  local count = 4
  for at = 5, #ARGV, 3 do
    if redis.pcall('get', ${noteOf('tag .. ARGV[at]', 'ARGV[at + 1]')}) ~= life then
      for part = 0, 2 do ARGV[count + part + 1] = ARGV[at + part] end
      count = count + 3
    end
  end
  while #ARGV > count do table.remove(ARGV) end
end
`;

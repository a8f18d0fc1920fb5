import { MARKER } from '../master/Script';
import { FIELD_LENGTH, MARK_LENGTH, TAKE_MARK, UNSOUND } from './record';

/**
 * A master may vote for one list while it gets the locks of another one. A lock may be released there after it was read on
 * another master, and before its copy arrives. Nobody would release that copy. So while locks are copied, the master notes
 * the tokens that it releases, and takes no copy of them. That is as if the release had come after the copy.
 *
 * The field `released` of the record has the life, and the beginning of each token. Where it is empty, nothing is noted.
 */

/** Each step of a copy keeps so many notes. At twice as many, the copy seems to be over. */
export const MOST_RELEASED = 250;

/** So much of a token is noted. It has more than 60 random bits, and is not the whole secret. */
const NOTED_LENGTH = 23;

const LIFE_LENGTH = MARK_LENGTH - FIELD_LENGTH;

/** `REQUIRE_MEMORY` for a script that deletes tokens: the first argument, and all from the fifth on. */
export const NOTE_RELEASE = `${TAKE_MARK}
local known = mark ~= '' and redis.call('hmget', '${MARKER}', string.sub(mark, 1, ${FIELD_LENGTH}), 'released')
if known and known[1] ~= string.sub(mark, ${FIELD_LENGTH + 1}, ${MARK_LENGTH}) then return { '${UNSOUND}' } end
if known and known[2] and known[2] ~= '' then
  local notes = known[2] .. string.sub(ARGV[1], 1, ${NOTED_LENGTH})
  for i = 5, #ARGV do notes = notes .. string.sub(ARGV[i], 1, ${NOTED_LENGTH}) end
  redis.pcall('hset', '${MARKER}', 'released', #notes > ${LIFE_LENGTH + 2 * MOST_RELEASED * NOTED_LENGTH} and '' or notes)
end
`;

/** For a step of a copy, with `life` and the field as `notes`: takes the released locks out of ARGV, from the fifth on. */
export const LEAVE_OUT_RELEASED = `
-- A holder may have written its token again, and the master may have forgotten that.
local noted = notes and string.sub(notes, 1, #life) == life and string.sub(notes, #life + 1) or ''
redis.call('hset', '${MARKER}', 'released', life .. string.sub(noted, math.max(1, #noted - ${MOST_RELEASED * NOTED_LENGTH - 1})))
if noted ~= '' and #ARGV > 4 then
  local isReleased, count = {}, 4
  for at = 1, #noted, ${NOTED_LENGTH} do isReleased[string.sub(noted, at, at + ${NOTED_LENGTH - 1})] = true end
  for at = 5, #ARGV, 3 do
    if not isReleased[string.sub(ARGV[at + 1], 1, ${NOTED_LENGTH})] then
      for part = 0, 2 do ARGV[count + part + 1] = ARGV[at + part] end
      count = count + 3
    end
  end
  while #ARGV > count do table.remove(ARGV) end
end
`;

import { MARK_LENGTH } from './lockValue';

/** For scripts: the mark of the token that begins at a place of a text, as a number. */
export const numberAt = (text: string, at = '1'): string =>
  `(tonumber(sub(${text}, ${at}, ${at} + ${MARK_LENGTH - 1}), 16) or 0)`;

/**
 * Tells readers from others, by what `without` has returned: their count, and the sum of their marks. A renewal changes their
 * order, and no sum. An index has the sum from its making, until a reader comes and leaves its own mark there. Needs
 * `TOKENS_OF_KEY` before it.
 */
export const NAME_READERS = `
local function nameReaders(key, others)
  if others.places then return others.count .. ' ' .. (redis.pcall('hget', indexOf(key), 'name') or '') end
  local sum, comma = 0, others.count > 0 and 0
  while comma do
    sum = sum + ${numberAt('others.text', 'comma + 1')}
    comma = find(others.text, ',', comma + 1, true)
  end
  return others.count .. ' ' .. sum
end
`;

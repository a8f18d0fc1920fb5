/** Generators of single Redis commands, including ones with invalid arguments. */
import * as fc from 'fast-check';
import { defineScript } from '../../../lib/protocol/Script';
import type { Word } from './Operation';

/** Prepares a key of each type for {@link singleCommands}. */
export const PREPARE_KEYS = defineScript(`
redis.call('hset', 'hash', 'a', '1', 'b', '2')
redis.call('zadd', 'zset', 'nx', '1', 'a')
redis.call('zadd', 'zset', 'nx', '2', 'b')
return redis.call('set', 'text', 'a')
`);

const name = fc.constantFrom(
  ...['exists', 'get', 'SET', 'set', 'set', 'del', 'type', 'pttl', 'pexpire', 'hgetall', 'hget', 'hmget', 'hset'],
  ...['hdel', 'zadd', 'zadd', 'zrank', 'zrem', 'zpopmin', 'publish'],
);
const key = fc.constantFrom('zset', 'hash', 'text', 'a', 'b');

/**
 * A valid or invalid argument. Numbers have at most 16 digits, because Redis releases format longer ones differently.
 */
const argument = fc.oneof(
  { weight: 3, arbitrary: fc.constantFrom('a', 'b', 'c', 'zset', 'hash', 'text') },
  { weight: 3, arbitrary: fc.constantFrom('nx', 'XX', 'px', 'PX') },
  { weight: 3, arbitrary: fc.constantFrom('100000', '300000', '0', '-1', '1.5', '') },
  { weight: 1, arbitrary: fc.constantFrom('01', '+5', ' 5', '1e3', '-0', 'inf') },
  { weight: 1, arbitrary: fc.constantFrom<Word>(100_000, 0.1, -1.5) },
);
const setOptions = fc.array(fc.constantFrom('nx', 'xx', 'px', '100000'));

/** The highest and the lowest integer in Redis, and one that is too high. */
const limit = fc.constantFrom('9223372036854775807', '9223372036854775808', '-9223372036854775808');

/** Random commands with random arguments. Many of them fail. */
export const singleCommands: fc.Arbitrary<readonly Word[]> = fc.oneof(
  { weight: 5, arbitrary: fc.tuple(name, fc.array(argument, { maxLength: 5 })).map((words) => words.flat()) },
  { weight: 5, arbitrary: fc.tuple(name, key, fc.array(argument, { maxLength: 4 })).map((words) => words.flat()) },
  { weight: 3, arbitrary: fc.tuple(key, setOptions).map(([key, options]) => ['set', key, 'x', ...options]) },
  { weight: 1, arbitrary: limit.map((ms) => ['pexpire', 'text', ms]) },
  { weight: 1, arbitrary: limit.map((ms) => ['set', 'text', 'x', 'px', ms]) },
);

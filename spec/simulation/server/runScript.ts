import { compile } from '../lua/compile';
import { LuaError, UnsupportedError } from '../lua/errors';
import { LuaTable, type LuaFunction, type LuaValue } from '../lua/LuaTable';
import { formatGeneral } from '../lua/numbers';
import { Library } from '../lua/runtime';
import { ErrorReply, type Reply } from './Reply';

/**
 * Runs a Lua script as Redis does.
 *
 * @param command runs one command of the script, and throws an {@link ErrorReply} if it fails
 */
export function runScript(
  source: string,
  keys: readonly string[],
  args: readonly string[],
  command: (words: readonly string[]) => Reply,
): Reply | ErrorReply {
  const pcall: LuaFunction = (...words) => {
    try {
      return [fromReply(command(words.map(argument)))];
    } catch (error) {
      if (error instanceof ErrorReply) return [new LuaTable([], [['err', error.message]])];
      throw error;
    }
  };
  const call: LuaFunction = (...words) => {
    const [reply] = pcall(...words);
    if (reply instanceof LuaTable && reply.get('err') !== undefined) throw new LuaError(reply);
    return [reply];
  };
  // Simulated ACL users may run every command that is checked this way, and a script's own keys were checked before it started.
  const redis = new Library({ call, pcall, replicate_commands: () => [true], acl_check_cmd: () => [true] });
  try {
    const [value] = compile(source)(redis, new LuaTable([...keys]), new LuaTable([...args]));
    return toReply(value);
  } catch (error) {
    // Redis errors already start with a code. Lua errors get the code ERR.
    if (error instanceof LuaError)
      return new ErrorReply(`${error.value instanceof LuaTable ? '' : 'ERR '}${error.message}`);
    throw error;
  }
}

function argument(value: LuaValue): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return formatGeneral(value, 17);
  throw new ErrorReply('ERR Lua redis lib command arguments must be strings or integers');
}

function fromReply(reply: Reply): LuaValue {
  if (reply === null) return false;
  if (typeof reply === 'number' || typeof reply === 'string') return reply;
  if ('ok' in reply) return new LuaTable([], [['ok', reply.ok]]);
  return new LuaTable(reply.map(fromReply));
}

function toReply(value: LuaValue): Reply | ErrorReply {
  if (value === undefined || value === false) return null;
  if (value === true) return 1;
  if (typeof value === 'number') {
    if (!Number.isFinite(value)) throw new UnsupportedError('a reply that is not a finite number');
    return Math.trunc(value);
  }
  if (typeof value === 'string') return value;
  if (typeof value === 'function') return null;
  const [err, ok] = [value.get('err'), value.get('ok')];
  if (typeof err === 'string') return new ErrorReply(err);
  if (typeof ok === 'string') return { ok };
  return value.list.map((element) => toReply(element) as Reply);
}

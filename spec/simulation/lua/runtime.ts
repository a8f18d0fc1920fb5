import { LuaError, UnsupportedError } from './errors';
import { LuaTable, type LuaFunction, type LuaValue } from './LuaTable';
import { formatGeneral, formatInteger, parseNumber } from './numbers';

/** The runtime of compiled scripts: Lua's operators, and the subset of its standard library that the scripts use. */

export function isTrue(value: LuaValue): boolean {
  return value !== undefined && value !== false;
}

/** An operand of arithmetic. A string is converted. */
export function toNumber(value: LuaValue): number {
  const number = coerceNumber(value);
  if (number === undefined) throw new LuaError(`attempt to perform arithmetic on a ${typeOf(value)} value`);
  return number;
}

/** Lua rounds the quotient down, and JavaScript towards 0. */
export function remainder(left: LuaValue, right: LuaValue): number {
  const [dividend, divisor] = [toNumber(left), toNumber(right)];
  return dividend - Math.floor(dividend / divisor) * divisor;
}

/** Converts a number or a numeric string, and returns undefined for anything else. */
function coerceNumber(value: LuaValue): number | undefined {
  if (typeof value === 'number') return value;
  return typeof value === 'string' ? parseNumber(value) : undefined;
}

/** An operand of `..`. */
export function toText(value: LuaValue): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return formatGeneral(value, 14);
  throw new LuaError(`attempt to concatenate a ${typeOf(value)} value`);
}

export function isLess(left: LuaValue, right: LuaValue): boolean {
  if (typeof left === 'number' && typeof right === 'number') return left < right;
  if (typeof left === 'string' && typeof right === 'string') return left < right;
  throw new LuaError(`attempt to compare ${typeOf(left)} with ${typeOf(right)}`);
}

export function isAtMost(left: LuaValue, right: LuaValue): boolean {
  // This is not the opposite of `isLess`: with NaN, both are false.
  if (typeof left === 'number' && typeof right === 'number') return left <= right;
  return !isLess(right, left);
}

export function lengthOf(value: LuaValue): number {
  if (value instanceof LuaTable) return value.length;
  if (typeof value === 'string') return value.length;
  throw new LuaError(`attempt to get length of a ${typeOf(value)} value`);
}

export function index(table: LuaValue, key: LuaValue): LuaValue {
  if (table instanceof LuaTable) return table.get(key);
  // `text.sub` is `string.sub`.
  if (typeof table === 'string')
    return typeof key === 'string' && STRING_NAMES.includes(key) ? STRING.get(key) : undefined;
  throw new LuaError(`attempt to index a ${typeOf(table)} value`);
}

export function setIndex(table: LuaValue, key: LuaValue, value: LuaValue): void {
  if (!(table instanceof LuaTable)) throw new LuaError(`attempt to index a ${typeOf(table)} value`);
  table.set(key, value);
}

export function call(callee: LuaValue, args: readonly LuaValue[]): readonly LuaValue[] {
  if (typeof callee === 'function') return callee(...args);
  throw new LuaError(`attempt to call a ${typeOf(callee)} value`);
}

/** The values for a `for` loop with `ipairs`. */
export function listOf([table]: readonly LuaValue[]): readonly LuaValue[] {
  if (table instanceof LuaTable) return table.list;
  throw new LuaError(`bad argument #1 to 'for iterator' (table expected, got ${typeOf(table)})`);
}

/** Whether a numeric `for` loop continues. */
export function isWithin(counter: number, end: number, step: number): boolean {
  return step > 0 ? counter <= end : counter >= end;
}

function typeOf(value: LuaValue): string {
  if (value === undefined) return 'nil';
  return value instanceof LuaTable ? 'table' : typeof value;
}

function numberArgument(name: string, value: LuaValue): number {
  const number = coerceNumber(value);
  if (number === undefined) throw new LuaError(`bad argument to '${name}' (number expected, got ${typeOf(value)})`);
  return number;
}

function textArgument(name: string, value: LuaValue): string {
  if (typeof value === 'string' || typeof value === 'number') return toText(value);
  throw new LuaError(`bad argument to '${name}' (string expected, got ${typeOf(value)})`);
}

function tableArgument(name: string, value: LuaValue): LuaTable {
  if (value instanceof LuaTable) return value;
  throw new LuaError(`bad argument to '${name}' (table expected, got ${typeOf(value)})`);
}

function format(...args: readonly LuaValue[]): readonly LuaValue[] {
  const [pattern, ...values] = args;
  const parts = textArgument('format', pattern).split(' ');
  const formatted = parts.map((part, position) => {
    if (part !== '%.0f' && part !== '%d') throw new UnsupportedError('string.format, except for %.0f and %d');
    const number = numberArgument('format', values[position]);
    if (part === '%d' && !Number.isSafeInteger(number)) throw new UnsupportedError('%d for a fraction');
    return formatInteger(number);
  });
  return [formatted.join(' ')];
}

function match(...args: readonly LuaValue[]): readonly LuaValue[] {
  const [text, pattern] = args;
  if (pattern !== '^(%d+) (%d+)$' || args.length > 2)
    throw new UnsupportedError('string.match, except for two numbers');
  return /^(\d+) (\d+)$/.exec(textArgument('match', text))?.slice(1) ?? [undefined];
}

function find(...args: readonly LuaValue[]): readonly LuaValue[] {
  const [text, part, from, isPlain] = args;
  const first = numberArgument('find', from ?? 1);
  if (first < 1 || isPlain !== true) throw new UnsupportedError('string.find, except for plain text');
  const sought = textArgument('find', part);
  const offset = textArgument('find', text).indexOf(sought, first - 1);
  return offset < 0 ? [undefined] : [offset + 1, offset + sought.length];
}

/** Positions begin at 1. Negative ones count from the end. */
function sub(...args: readonly LuaValue[]): readonly LuaValue[] {
  const [text, from, to] = args;
  const bytes = textArgument('sub', text);
  const [first, last] = [numberArgument('sub', from), to === undefined ? -1 : numberArgument('sub', to)];
  if (first < 1 || (last < 0 && last !== -1)) throw new UnsupportedError('string.sub with negative positions');
  return [bytes.slice(first - 1, last === -1 ? bytes.length : last)];
}

/** An error of `redis.call` is a table. The `pcall` of Redis returns only its text. */
function protectedCall(callee: LuaValue, ...args: readonly LuaValue[]): readonly LuaValue[] {
  try {
    return [true, ...call(callee, args)];
  } catch (error) {
    if (error instanceof LuaError) return [false, error.value instanceof LuaTable ? error.message : error.value];
    throw error;
  }
}

/** A read-only table of functions. Reading a missing one throws, because real Lua might have it. */
export class Library extends LuaTable {
  constructor(functions: Readonly<Record<string, LuaFunction>>) {
    super([], Object.entries(functions));
    Object.freeze(this);
  }

  override get(key: LuaValue): LuaValue {
    const value = super.get(key);
    if (value === undefined) throw new UnsupportedError(`the function ${typeof key === 'string' ? key : ''}`);
    return value;
  }

  override set(key: LuaValue, value: LuaValue): void {
    if (Object.isFrozen(this)) throw new LuaError('Attempt to modify a readonly table');
    super.set(key, value);
  }
}

const STRING = new Library({
  format: (...args) => format(...args),
  find: (...args) => find(...args),
  match: (...args) => match(...args),
  sub: (...args) => sub(...args),
});

/** All functions of `string` in Lua. */
const STRING_NAMES = 'byte char dump find format gfind gmatch gsub len lower match rep reverse sub upper'.split(' ');

/** The supported subset of Lua's standard library, by global name. */
export const LIBRARY: Readonly<Record<string, LuaValue>> = {
  math: new Library({
    max: (first, ...rest) => [Math.max(...[first, ...rest].map((value) => numberArgument('max', value)))],
    min: (first, ...rest) => [Math.min(...[first, ...rest].map((value) => numberArgument('min', value)))],
    floor: (value) => [Math.floor(numberArgument('floor', value))],
    abs: (value) => [Math.abs(numberArgument('abs', value))],
  }),
  string: STRING,
  table: new Library({
    insert: (...args) => {
      const [table, value] = args;
      if (args.length !== 2) throw new UnsupportedError('table.insert, except at the end');
      const list = tableArgument('insert', table);
      list.set(list.length + 1, value);
      return [];
    },
    remove: (...args) => {
      if (args.length !== 1) throw new UnsupportedError('table.remove, except at the end');
      const list = tableArgument('remove', args[0]);
      const last = list.length;
      if (last === 0) return [];
      const value = list.get(last);
      list.set(last, undefined);
      return [value];
    },
    concat: (...args) => {
      const [table, separator] = args;
      if (args.length !== 2) throw new UnsupportedError('table.concat, except for all values with a separator');
      const list = tableArgument('concat', table);
      const parts = list.list.slice(0, list.length).map((part) => textArgument('concat', part));
      return [parts.join(textArgument('concat', separator))];
    },
  }),
  pcall: protectedCall,
  tonumber: (...args) => {
    if (args.length === 0) throw new LuaError("bad argument #1 to 'tonumber' (value expected)");
    const [value, base] = args;
    if (base === 16 && typeof value === 'string' && /^[\da-f]{1,8}$/.test(value)) return [parseInt(value, 16)];
    if (args.length > 1) throw new UnsupportedError('tonumber with a base, except for a holder id');
    return [coerceNumber(value)];
  },
  type: (...args) => {
    if (args.length === 0) throw new LuaError("bad argument #1 to 'type' (value expected)");
    return [typeOf(args[0])];
  },
  unpack: (...args) => {
    const table = tableArgument('unpack', args[0]);
    const [first, last] = [Number(args[1] ?? 1), Number(args[2] ?? table.length)];
    if (first < 1 || last > table.length) throw new UnsupportedError('unpack beyond the list');
    return table.list.slice(first - 1, last);
  },
};

import { UnsupportedError } from '../lua/errors';
import { formatGeneral, parseNumber } from '../lua/numbers';
import { SortedSet, type Keyspace, type Value } from './Keyspace';
import { ErrorReply, type Reply } from './Reply';

/** The Redis commands that the library's scripts use, as in Redis 7. */

export interface Command {
  /** Whether the command is rejected while the server does not accept writes. */
  readonly isWrite: boolean;
  /** Whether the command is rejected while the server is out of memory. */
  readonly needsMemory: boolean;
  /** The minimum and maximum number of arguments. */
  readonly argumentCount: readonly [number, number];
  readonly run: Run;
}

type Run = (server: CommandContext, args: readonly string[]) => Reply;

/** The part of a server that its commands use. */
export interface CommandContext {
  readonly keyspace: Keyspace;
  /** The number of further keys that a scan has to pass, but does not return. */
  readonly cacheKeys: () => number;
  /** Reads the server's clock. Expiries are in whole ms. */
  readonly nowMs: () => number;
  /** Returns the number of subscribers. */
  readonly publish: (channel: string, message: string) => number;
  readonly subscribers: (channel: string) => number;
  readonly info: () => string;
}

const OK = { ok: 'OK' };
const WRONGTYPE = 'WRONGTYPE Operation against a key holding the wrong kind of value';
const NOT_AN_INTEGER = 'ERR value is not an integer or out of range';
const SYNTAX_ERROR = 'ERR syntax error';

/** The largest integer in Redis. */
const MAX_INTEGER = 2n ** 63n - 1n;

function read(argumentCount: Command['argumentCount'], run: Run): Command {
  return { isWrite: false, needsMemory: false, argumentCount, run };
}

function write(argumentCount: Command['argumentCount'], run: Run): Command {
  return { isWrite: true, needsMemory: false, argumentCount, run };
}

/** A write that needs memory. */
function store(argumentCount: Command['argumentCount'], run: Run): Command {
  return { isWrite: true, needsMemory: true, argumentCount, run };
}

const COMMANDS: Readonly<Record<string, Command>> = {
  info: read([0, 1], ({ info }) => info()),
  dbsize: read([0, 0], ({ keyspace }) => keyspace.keys().length),
  exists: read([1, Infinity], ({ keyspace }, keys) => keys.filter((key) => keyspace.get(key) !== null).length),
  get: read([1, 1], ({ keyspace }, [key = '']) => stringAt(keyspace, key)),
  set: store([2, Infinity], set),
  del: write([1, Infinity], ({ keyspace }, keys) => keys.filter((key) => keyspace.delete(key)).length),
  type: read([1, 1], ({ keyspace }, [key = '']) => ({ ok: typeOf(keyspace.get(key)?.value) })),
  getrange: read([3, 3], ({ keyspace }, [key = '', ...ends]) => {
    const value = Buffer.from(stringAt(keyspace, key) ?? '');
    const [first = 0, last = 0] = ends
      .map(parseInteger)
      .map((offset) => (offset < 0 ? Math.max(0, offset + value.length) : offset));
    return value.subarray(first, last + 1).toString();
  }),
  setrange: store([3, 3], ({ keyspace }, [key = '', start = '', text = '']) => {
    const entry = keyspace.get(key);
    const value = Buffer.from(stringAt(keyspace, key) ?? '');
    const offset = parseInteger(start);
    if (offset < 0) throw new ErrorReply('ERR offset is out of range');
    if (text === '') return value.length;
    if (offset > value.length) throw new UnsupportedError('setrange past the end');
    const changed = Buffer.concat([
      value.subarray(0, offset),
      Buffer.from(text),
      value.subarray(offset + Buffer.byteLength(text)),
    ]);
    keyspace.set(key, changed.toString(), entry?.expiresMs);
    return changed.length;
  }),
  // All keys are returned in a single page.
  scan: read([5, 7], ({ keyspace, cacheKeys }, [cursor, match, pattern = '', count, pageSize, option, type]) => {
    const isSimulated =
      (cursor === '0' || cacheKeys() > 0) && match === 'MATCH' && pattern.endsWith('*') && count === 'COUNT';
    const prefix = pattern.slice(0, -1);
    if (!isSimulated || /[\\*?[\]]/.test(prefix)) throw new UnsupportedError('scan, except for a prefix');
    if (option !== undefined && option !== 'TYPE') throw new UnsupportedError(`${option} of scan`);
    const nextCursor = Number(cursor) + Number(pageSize);
    if (nextCursor < cacheKeys()) return [String(nextCursor), []];
    const hasType = (key: string): boolean => type === undefined || typeOf(keyspace.get(key)?.value) === type;
    return ['0', keyspace.keys().filter((key) => key.startsWith(prefix) && hasType(key))];
  }),
  pttl: read([1, 1], ({ keyspace, nowMs }, [key = '']) => {
    const entry = keyspace.get(key);
    if (entry === null) return -2;
    return entry.expiresMs === Infinity ? -1 : Math.floor(entry.expiresMs) - Math.floor(nowMs());
  }),
  pexpire: write([2, Infinity], ({ keyspace, nowMs }, [key = '', ms, ...flags]) => {
    if (flags.length > 0) throw new UnsupportedError('options of pexpire');
    const forMs = parseDuration(ms, nowMs(), 'pexpire');
    const entry = keyspace.get(key);
    if (entry === null) return 0;
    if (forMs <= 0) keyspace.delete(key);
    else entry.expiresMs = Math.floor(nowMs()) + forMs;
    return 1;
  }),
  hgetall: read([1, 1], ({ keyspace }, [key = '']) => [...(hashAt(keyspace, key) ?? [])].flat()),
  hget: read([2, 2], ({ keyspace }, [key = '', field = '']) => hashAt(keyspace, key)?.get(field) ?? null),
  hmget: read([2, Infinity], ({ keyspace }, [key = '', ...fields]) => {
    const hash = hashAt(keyspace, key);
    return fields.map((field) => hash?.get(field) ?? null);
  }),
  hset: store([3, Infinity], ({ keyspace }, [key = '', ...pairs]) => {
    if (pairs.length % 2 === 1) throw new ErrorReply("ERR wrong number of arguments for 'hset' command");
    const hash = hashAt(keyspace, key) ?? new Map<string, string>();
    if (hash.size === 0) keyspace.set(key, hash);
    const before = hash.size;
    for (let offset = 0; offset < pairs.length; offset += 2) hash.set(pairs[offset] ?? '', pairs[offset + 1] ?? '');
    return hash.size - before;
  }),
  hdel: write([2, Infinity], ({ keyspace }, [key = '', ...fields]) => {
    const hash = hashAt(keyspace, key);
    const deleted = fields.filter((field) => hash?.delete(field)).length;
    if (hash?.size === 0) keyspace.delete(key);
    return deleted;
  }),
  time: read([0, 0], ({ nowMs }) => {
    const micros = Math.floor(nowMs() * 1000);
    return [String(Math.floor(micros / 1_000_000)), String(micros % 1_000_000)];
  }),
  zadd: store([3, Infinity], zadd),
  zrank: read([2, 2], ({ keyspace }, [key = '', member = '']) => {
    const rank = sortedSetAt(keyspace, key)?.ranked().indexOf(member) ?? -1;
    return rank < 0 ? null : rank;
  }),
  zrange: read([3, Infinity], ({ keyspace }, [key = '', start = '', stop = '', ...flags]) => {
    const withScores = flags[0]?.toLowerCase() === 'withscores';
    if (flags.length > Number(withScores)) throw new UnsupportedError('zrange, except for positions');
    const set = sortedSetAt(keyspace, key);
    const members = set?.ranked() ?? [];
    const [first = 0, last = 0] = [start, stop]
      .map(Number)
      .map((offset) => (offset < 0 ? offset + members.length : offset));
    const found = members.slice(Math.max(0, first), Math.max(0, last + 1));
    return withScores ? found.flatMap((member) => [member, formatGeneral(set?.scores.get(member) ?? 0, 17)]) : found;
  }),
  zrem: write([2, Infinity], ({ keyspace }, [key = '', ...members]) => {
    const set = sortedSetAt(keyspace, key);
    const removed = members.filter((member) => set?.scores.delete(member) === true).length;
    if (set?.scores.size === 0) keyspace.delete(key);
    return removed;
  }),
  zpopmin: write([1, 2], ({ keyspace }, [key = '', count]) => {
    if (count === '0') return [];
    if (count !== undefined) throw new UnsupportedError('zpopmin for several members');
    const set = sortedSetAt(keyspace, key);
    const [first] = set?.ranked() ?? [];
    if (set === null || first === undefined) return [];
    const score = set.scores.get(first) ?? 0;
    set.scores.delete(first);
    if (set.scores.size === 0) keyspace.delete(key);
    return [first, formatGeneral(score, 17)];
  }),
  publish: read([2, 2], (server, [channel = '', message = '']) => server.publish(channel, message)),
  pubsub: read([1, Infinity], (server, [verb = '', ...channels]) => {
    if (verb.toLowerCase() !== 'numsub') throw new UnsupportedError(`pubsub ${verb}`);
    return channels.flatMap((channel) => [channel, server.subscribers(channel)]);
  }),
};

/** Finds a command, and checks the number of its arguments. */
export function commandFor(name: string, args: readonly string[]): Command {
  const lowerCase = name.toLowerCase();
  const command = Object.hasOwn(COMMANDS, lowerCase) ? COMMANDS[lowerCase] : undefined;
  if (command === undefined) throw new UnsupportedError(`the command ${name}`);
  const [min, max] = command.argumentCount;
  if (args.length >= min && args.length <= max) return command;
  throw new ErrorReply('ERR Wrong number of args calling Redis command from script');
}

function set({ keyspace, nowMs }: CommandContext, [key = '', value = '', ...flags]: readonly string[]): Reply {
  const given = new Map<string, string>();
  for (let offset = 0; offset < flags.length; offset += 1) {
    const flag = flags[offset]?.toLowerCase() ?? '';
    if (UNSUPPORTED_SET_OPTIONS.includes(flag)) throw new UnsupportedError(`${flag} of set`);
    const isKnown = flag === 'nx' || flag === 'xx' || flag === 'px';
    const isWrong = flag === 'px' ? offset + 1 === flags.length : given.has(flag === 'nx' ? 'xx' : 'nx');
    if (!isKnown || isWrong) throw new ErrorReply(SYNTAX_ERROR);
    given.set(flag, flag === 'px' ? (flags[(offset += 1)] ?? '') : '');
  }
  const ms = given.get('px');
  const forMs = ms === undefined ? Infinity : parseDuration(ms, nowMs(), 'set');
  if (forMs <= 0) throw new ErrorReply("ERR invalid expire time in 'set' command");
  const exists = keyspace.get(key) !== null;
  if (given.has('nx') && exists) return null;
  if (given.has('xx') && !exists) return null;
  keyspace.set(key, value, Math.floor(nowMs()) + forMs);
  return OK;
}

/** The options of `set` that are not supported. */
const UNSUPPORTED_SET_OPTIONS = ['get', 'keepttl', 'ex', 'exat', 'pxat'];

function zadd({ keyspace }: CommandContext, [key = '', ...words]: readonly string[]): Reply {
  const first = words.findIndex((word) => !ZADD_FLAGS.includes(word.toLowerCase()));
  const flags = words.slice(0, first).map((flag) => flag.toLowerCase());
  const pairs = first < 0 ? [] : words.slice(first);
  if (flags.some((flag) => flag !== 'nx' && flag !== 'xx')) throw new UnsupportedError(`${flags.join()} of zadd`);
  if (pairs.length === 0 || pairs.length % 2 === 1) throw new ErrorReply(SYNTAX_ERROR);
  const [isNew, isOld] = [flags.includes('nx'), flags.includes('xx')];
  if (isNew && isOld) throw new ErrorReply('ERR XX and NX options at the same time are not compatible');
  const scores = pairs.filter((_, offset) => offset % 2 === 0).map(parseScore);
  const members = pairs.filter((_, offset) => offset % 2 === 1);
  const found = sortedSetAt(keyspace, key);
  if (found === null && isOld) return 0;
  const set = found ?? new SortedSet();
  if (found === null) keyspace.set(key, set);
  const before = set.scores.size;
  for (const [offset, member] of members.entries()) {
    const exists = set.scores.has(member);
    if (exists ? !isNew : !isOld) set.scores.set(member, scores[offset] ?? 0);
  }
  return set.scores.size - before;
}

const ZADD_FLAGS = ['nx', 'xx', 'gt', 'lt', 'ch', 'incr'];

function parseInteger(text: string): number {
  if (!/^(0|-?[1-9]\d{0,9})$/.test(text)) throw new ErrorReply(NOT_AN_INTEGER);
  return Number(text);
}

/** Reads the number of ms until an expiry. */
function parseDuration(text: string | undefined, nowMs: number, name: string): number {
  if (text === undefined || !/^(0|-?[1-9]\d*)$/.test(text)) throw new ErrorReply(NOT_AN_INTEGER);
  const exact = BigInt(text);
  if (exact > MAX_INTEGER || exact < -MAX_INTEGER - 1n) throw new ErrorReply(NOT_AN_INTEGER);
  if (exact > MAX_INTEGER - BigInt(Math.floor(nowMs)))
    throw new ErrorReply(`ERR invalid expire time in '${name}' command`);
  return Number(text);
}

/** Reads the score of a member. */
function parseScore(text: string): number {
  const value = /^\s|\s$/.test(text) ? undefined : parseNumber(text);
  if (value === undefined || Number.isNaN(value)) throw new ErrorReply('ERR value is not a valid float');
  // Redis has no negative zero.
  return value + 0;
}

function typeOf(value: Value | undefined): string {
  if (value === undefined) return 'none';
  if (typeof value === 'string') return 'string';
  return value instanceof Map ? 'hash' : 'zset';
}

function stringAt(keyspace: Keyspace, key: string): string | null {
  const value = keyspace.get(key)?.value ?? null;
  if (value !== null && typeof value !== 'string') throw new ErrorReply(WRONGTYPE);
  return value;
}

function hashAt(keyspace: Keyspace, key: string): Map<string, string> | null {
  const value = keyspace.get(key)?.value ?? null;
  if (value !== null && !(value instanceof Map)) throw new ErrorReply(WRONGTYPE);
  return value;
}

function sortedSetAt(keyspace: Keyspace, key: string): SortedSet | null {
  const value = keyspace.get(key)?.value ?? null;
  if (value !== null && !(value instanceof SortedSet)) throw new ErrorReply(WRONGTYPE);
  return value;
}

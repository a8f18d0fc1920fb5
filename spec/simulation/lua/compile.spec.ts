import { expect } from 'chai';
import { RedisServer } from '../../support/RedisServer';
import { ErrorReply, type Reply } from '../server/Reply';
import { runScript } from '../server/runScript';
import { compile } from './compile';
import { UnsupportedError } from './errors';

/** Runs the same Lua scripts in the simulation and on a real Redis server. */

const KEYS = ['k1', 'k2'];
const ARGS = ['x', '10', '2.5'];

/** A script and its reply. */
type Case = readonly [source: string, reply: Reply];

const CASES: Readonly<Record<string, readonly Case[]>> = {
  'functions with any number of arguments': [
    ['local function all(...) return { ... } end return all(1, 2, 3)', [1, 2, 3]],
    ['local function all(...) return { ... } end return all()', []],
    ['local function after(first, ...) return { first, ... } end return after(1, 2, 3)', [1, 2, 3]],
    ["local function first(...) return (...) or 'none' end return { first(1, 2), first() }", [1, 'none']],
    ['local function two() return 1, 2 end return { two(), two() }', [1, 1, 2]],
    ['local function two() return 1, 2 end return { two(), 3 }', [1, 3]],
    ['return { unpack({ 1, 2, 3, 4 }, 2, 3) }', [2, 3]],
    ['local function count(...) return #{ ... } end return count(unpack(ARGV))', 3],
    ['local function two() return 1, 2 end local a, b, c = two() return { a, b, c == nil }', [1, 2, 1]],
    ['local a, b = 1, 2 a, b = b, a return { a, b }', [2, 1]],
    ['local t, b = {}, 2 t.a, b = 1 return { t.a, b == nil }', [1, 1]],
    ['local function none() end local a = none() return a == nil', 1],
  ],
  pcall: [
    ["return { pcall(function(a) return a, 'b' end, 'a') }", [1, 'a', 'b']],
    ['local isDone = pcall(function() return nil + 1 end) return { isDone }', [null]],
    ['local isDone, why = pcall(function() return nil + 1 end) return type(why)', 'string'],
    ["local isDone, why = pcall(redis.call, 'refused') return { isDone, type(why) }", [null, 'string']],
    ["return type(redis.pcall('refused'))", 'table'],
    ["return type(redis.pcall('refused')['err'])", 'string'],
    ["return type(redis.pcall('get', {})['err'])", 'string'],
    ["local isDone, why = pcall(redis.call, 'get', nil) return { isDone, type(why) }", [null, 'string']],
  ],
  'several local variables with one name': [
    ["local a = 1 local a = a + 1 return { a, 'end' }", [2, 'end']],
    ['local a = 1 do local a = 2 end return a', 1],
    ['local a = 1 if true then local a = 2 a = 3 end return a', 1],
    ['local a = 1 local function get() return a end local a = 2 return { get(), a }', [1, 2]],
    ['local a = 1 local function raise() a = a + 1 end raise() raise() return a', 3],
    ["local type = function() return 'mine' end return type(1)", 'mine'],
    ['local function sum(n) if n == 0 then return 0 end return n + sum(n - 1) end return sum(4)', 10],
    ['local all = {} for i = 1, 3 do all[i] = function() return i end end return { all[1](), all[3]() }', [1, 3]],
  ],
  'logical operators': [
    ['return { nil or 1, false or 2, 3 or 4, 0 and 5, nil and 6 == nil }', [1, 2, 3, 5]],
    ["return { '' and 1, 0 and 2 }", [1, 2]],
    ['return { not nil, not 0, not not 1 }', [1, null, 1]],
    ['local a = nil return { a and a.b, 1 }', []],
    [
      "local n = 0 local function f() n = n + 1 return n end local a = f() or f() return { a, n, false and 'x' or 'y' }",
      [1, 1, 'y'],
    ],
    ['return 1 == 1 and 2 ~= 3 and 1 < 2 and 2 <= 2 and 3 > 2 and 2 >= 2', 1],
    ["return { 1 == '1', '2' < '10', 'a' < 'b', 'B' < 'a' }", [null, null, 1, 1]],
    [
      "local nan = tonumber('nan') return { nan <= 1, nan >= 1, nan < 1, nan == nan, nan ~= nan }",
      [null, null, null, null, 1],
    ],
  ],
  'numeric for loops': [
    ['local all = {} for i = 1, 3 do table.insert(all, i) end return all', [1, 2, 3]],
    ['local all = {} for i = 1, 6, 2 do table.insert(all, i) end return all', [1, 3, 5]],
    ['local all = {} for i = 3, 1, -1 do table.insert(all, i) end return all', [3, 2, 1]],
    ['local n = 0 for i = 3, 1 do n = n + 1 end return n', 0],
    ['local n = 0 for i = 1, 3 do i = i + 1 n = n + i end return n', 9],
    ['local n = 0 for i = 1, 3 do if i == 2 then break end n = n + i end return n', 1],
    ['local n = 0 for i = 1, 3 do for i = 1, 2 do n = n + i end end return n', 9],
    ["local n = 0 for i = '1', ARGV[2] do n = n + 1 end return n", 10],
  ],
  'for loops with ipairs': [
    ['local all = {} for i, key in ipairs(KEYS) do all[i] = key .. i end return all', ['k11', 'k22']],
    ['local n = 0 for i in ipairs(ARGV) do n = n + i end return n', 6],
    ['local n = 0 for _, one in ipairs({ 1, 2, nil, 4 }) do n = n + one end return n', 3],
    ['local n = 0 for _, one in ipairs({ 1, 2, 3 }) do if one == 2 then break end n = n + 1 end return n', 1],
    ['local t = { 1 } for i, one in ipairs(t) do if i < 4 then t[i + 1] = one * 2 end end return t', [1, 2, 4, 8]],
    ['local isDone = pcall(function() for _ in ipairs(nil) do end end) return isDone', null],
  ],
  'while loops': [
    ['local n = 0 while n < 3 do n = n + 1 end return n', 3],
    ['local n = 0 while true do n = n + 1 if n == 5 then break end end return n', 5],
    ['local n = 0 while true do while true do break end n = n + 1 if n > 1 then break end end return n', 2],
    ['while true do do return 7 end end', 7],
  ],
  tables: [
    ["local t = { 1, 2, name = 'n' } return { #t, t.name, t['name'], t[1], t[3] == nil }", [2, 'n', 'n', 1, 1]],
    ['local t = {} t[2] = 2 t[1] = 1 t[3] = 3 return { #t, unpack(t) }', [3, 1, 2, 3]],
    ['local t = { 1, 2, 3 } t[3] = nil return { #t, t[4] == nil }', [2, 1]],
    ['local t = { 1 } t[2] = nil t[0] = 5 t[1.5] = 6 return { #t, t[0], t[1.5], t[1] }', [1, 5, 6, 1]],
    ["local t = {} t.a = 1 t['b'] = 2 t.a = nil return { t.a == nil, t.b }", [1, 2]],
    ['local t = { [ARGV[1]] = 5, [1] = 2 } return { t.x, t[1], #t }', [5, 2, 1]],
    ['return { 1, nil, 3 }', [1]],
    ["return { 1, false, 'a', true, { 2 }, 1.9, -1.9 }", [1, null, 'a', 1, [2], 1, -1]],
    ["return { ok = 'fine' }", { ok: 'fine' }],
    ["return { #'abc', #ARGV[2], ('x').y == nil }", [3, 2, 1]],
    ['local t = {} return { t == t, {} == {} }', [1, null]],
    ["local all = {} table.insert(all, 'a') table.insert(all, 'b') return all", ['a', 'b']],
    ['local last = table.remove(ARGV) return { last, #ARGV, unpack(ARGV) }', ['2.5', 2, 'x', '10']],
    ['table.remove(KEYS) table.remove(KEYS) return { #KEYS, table.remove(KEYS) == nil, KEYS[1] == nil }', [0, 1, 1]],
    ['local t = {} return { 1, table.remove(t) }', [1]],
    ["local t = { 1, name = 'n' } table.remove(t) table.insert(t, 2) return { #t, t[1], t.name }", [1, 2, 'n']],
  ],
  'numbers and strings': [
    ["return 1 .. ''", '1'],
    ["return 0.1 .. ''", '0.1'],
    ["return 1 / 3 .. ''", '0.33333333333333'],
    ["return 12345678901234 .. ''", '12345678901234'],
    ["return 1700000000000000 .. ''", '1.7e+15'],
    ["return 100000000000000 .. ''", '1e+14'],
    ["return 0.00001 .. ''", '1e-05'],
    ["return -2.50 .. '|' .. 1e3", '-2.5|1000'],
    ["return { '10' + 5, '0x10' + 0, ' 7 ' * 2, 7 - '2', '9' / 3 }", [15, 16, 14, 5, 3]],
    ['return { 5 % 3, -5 % 3, 6 % 3, 37 % 37 }', [2, 1, 0, 0]],
    [
      "return { string.sub('abcdef', 2, 3), string.sub('abc', 3, 9), string.sub('abc', 4, 5), string.sub('abc', 2) }",
      ['bc', 'c', '', 'bc'],
    ],
    [
      "return { table.concat({ 'a', 'b', 'c' }, ','), table.concat({}, ','), table.concat({ 'a' }, ',') }",
      ['a,b,c', '', 'a'],
    ],
    ["return { tonumber('0000001e', 16), tonumber('ffffffff', 16) }", [30, 4294967295]],
    ["return { tonumber('12'), tonumber(' 1e2 '), tonumber('x') == nil, tonumber('') == nil }", [12, 100, 1, 1]],
    [
      "return { tonumber(false) == nil, tonumber('0b1') == nil, tonumber('1_0') == nil, tonumber('.5') * 2 }",
      [1, 1, 1, 1],
    ],
    ["return string.format('%.0f', 1700000000000000)", '1700000000000000'],
    ["return string.format('%.0f', '1e20')", '100000000000000000000'],
    ["return string.format('%.0f', 1e22)", '10000000000000000000000'],
    ["return { string.format('%.0f', 0.5), string.format('%.0f', 1.5), string.format('%.0f', 2.5) }", ['0', '2', '2']],
    [
      "return { string.format('%.0f', -0.5), string.format('%.0f', -1.5), string.format('%.0f', -2.4) }",
      ['-0', '-2', '-2'],
    ],
    ["return string.format('%.0f %d', 1700000000000.5, 51)", '1700000000000 51'],
    ["return { string.match('1700000000000 51', '^(%d+) (%d+)$') }", ['1700000000000', '51']],
    ["return { string.match('', '^(%d+) (%d+)$') == nil, string.match('1 2 3', '^(%d+) (%d+)$') == nil }", [1, 1]],
    ["return { math.min(3, 1, 2), math.min(-1), math.min('4', 5) }", [1, -1, 4]],
    ["return { string.find('a.c', '.', 1, true) }", [2, 2]],
    ["return string.find('abc', '.', 1, true) == nil", 1],
    ["return { string.find('a.b.c', '.', 3, true) }", [4, 4]],
    ["return string.find('a.b', '.', 3, true) == nil and string.find('a.b', '.', 9, true) == nil", 1],
    ['return { math.max(1, 3, 2), math.max(-1), math.floor(-1.5), math.floor(2.9), math.abs(-3) }', [3, -1, -2, 2, 3]],
    ["return { math.max('4', 3), math.floor('2.5') }", [4, 2]],
    [
      'return { type(nil), type(1), type({}), type(type), type(true), type(KEYS[1]) }',
      ['nil', 'number', 'table', 'function', 'boolean', 'string'],
    ],
    ["return { -'2', - -3, 2 * 3 + 4, 2 * (3 + 4), 10 - 2 - 3 }", [-2, 3, 10, 14, 5]],
  ],
};

/** Scripts that fail both in the simulation and in Redis. */
const FAILING: readonly string[] = [
  'return nil + 1',
  "return 'x' + 1",
  "return 'x' .. nil",
  'return 1 < nil',
  "return 1 < '2'",
  'return {} < {}',
  'return #nil',
  'local a = nil return a.b',
  'return KEYS[9].a',
  'local f = nil return f()',
  'local a = nil a.b = 1',
  'local a = {} a[nil] = 1',
  'return math.max()',
  'return math.max(nil)',
  "return math.floor('x')",
  "return string.format('%.0f', nil)",
  'return tonumber()',
  'return type()',
  'return unpack(nil)',
  'table.insert(nil, 1)',
  'table.remove(nil)',
  "return string.find({}, 'a', 1, true)",
  'for i = 1, nil do end',
  'for _ in ipairs(nil) do end',
  "return redis.call('refused')",
  "return redis.call('get', {})",
  "return redis.call('get', nil)",
  'redis.a = 1',
  "return { err = 'ERR mine' }",
];

/** Scripts that Redis accepts. The compiler rejects them, because they use features that the library does not. */
const UNSUPPORTED: readonly string[] = [
  'a = 1',
  'return a',
  'function f() end',
  'repeat local a = 1 until true',
  'for key in pairs({}) do end',
  'return 5 ^ 3',
  'return 2 ^ 3',
  "return ('a'):len()",
  "return type 'a'",
  'return { (unpack(ARGV)) }',
  'return type((unpack(ARGV)))',
  'return [[a]]',
  "return 'a\\n'",
  'return ...',
  "return string.format('%s', 1)",
  "return string.format('%d', 1.5)",
  "return string.match('a', '%a')",
  "return string.find('a', 'a')",
  "return string.len('a')",
  "return ('a').len",
  "return tonumber('10', 2)",
  'return unpack({ 1, 2 }, 2, 3)',
  'table.insert({}, 1, 2)',
  'table.remove({ 1, 2 }, 1)',
  'return math.ceil(1)',
  "return redis.sha1hex('a')",
  'return #{ 1, nil, 3 }',
  'return 0 / 0',
];

describe('The simulated Lua', () => {
  let server: RedisServer;

  before(async () => {
    server = await RedisServer.start();
  });

  after(() => server.stop());

  function runSimulated(source: string): Reply | ErrorReply {
    return runScript(source, KEYS, ARGS, () => {
      throw new ErrorReply('ERR refused');
    });
  }

  function runReal(source: string): Promise<unknown> {
    return server.command('EVAL', source, KEYS.length, ...KEYS, ...ARGS);
  }

  for (const [name, cases] of Object.entries(CASES)) {
    it(`runs ${name} like Redis`, async () => {
      for (const [source, reply] of cases) {
        expect(runSimulated(source), source).to.deep.equal(reply);
        expect(await runReal(source), `${source}, on Redis`).to.deep.equal(received(reply));
      }
    });
  }

  it('fails for the same scripts as Redis', async () => {
    for (const source of FAILING) {
      const reply = runSimulated(source);
      expect(reply, source).to.be.instanceOf(ErrorReply);
      expect((reply as ErrorReply).message, source).to.match(/^ERR /);
      const error = await runReal(source).catch((reason: unknown) => reason);
      expect(error, `${source}, on Redis`).to.be.instanceOf(Error);
      expect((error as Error).message, `${source}, on Redis`).to.match(/^ERR /);
    }
  });

  it('rejects scripts that use unsupported features', () => {
    for (const source of UNSUPPORTED) expect(() => runSimulated(source), source).to.throw(UnsupportedError);
  });

  it('rejects text that is not Lua', () => {
    expect(() => compile('return return')).to.throw();
  });

  it('compiles each script once', () => {
    expect(compile('return 1')).to.equal(compile('return 1'));
  });
});

/** A reply as a client receives it. */
function received(reply: Reply): unknown {
  return typeof reply === 'object' && reply !== null && 'ok' in reply ? reply.ok : reply;
}

/**
 * Redis runs scripts on Lua 5.1, and Dragonfly on Lua 5.4. The other specs see only the first, so this one reads the
 * scripts for the constructs whose meaning differs. It also looks for numbers that some releases of Redis garble.
 */
import { expect } from 'chai';
import { parse, type Expression, type Node } from 'luaparse';
import { LUA } from '../../../lib/protocol/scripts.generated';

/** The functions that both versions have. Dragonfly adds the global `unpack`, and Lua 5.1 lacks `table.unpack`. */
const COMMON_FUNCTIONS: Readonly<Record<string, readonly string[]>> = {
  math: ['abs', 'ceil', 'floor', 'max', 'min'],
  string: ['byte', 'find', 'format', 'gmatch', 'gsub', 'len', 'lower', 'match', 'rep', 'sub', 'upper'],
  table: ['concat', 'insert', 'remove', 'sort'],
};
const REMOVED_GLOBALS = ['getfenv', 'setfenv', 'loadstring', 'gcinfo', 'module', 'newproxy'];

/** The commands whose reply is a number. Any other reply may be the text of one. */
const NUMERIC_REPLIES = ["'pttl'", "'exists'", "'zrank'"];

/** The node and all nodes below it. */
function nodesOf(value: unknown): readonly Node[] {
  if (typeof value !== 'object' || value === null) return [];
  return [...('type' in value ? [value as Node] : []), ...Object.values(value).flatMap(nodesOf)];
}

/** A name such as `ttlMs` or `math.max`, or '' for any other expression. */
function nameOf(node: Node): string {
  if (node.type === 'Identifier') return node.name;
  return node.type === 'MemberExpression' ? `${nameOf(node.base)}.${node.identifier.name}` : '';
}

/** Whether the value comes unconverted from an argument, a reply, a string function or one of these variables. */
function mayBeText(node: Expression, textNames: ReadonlySet<string>): boolean {
  if (node.type === 'Identifier') return node.name === 'ARGV' || textNames.has(node.name);
  if (node.type === 'IndexExpression') return mayBeText(node.base, textNames);
  if (node.type === 'LogicalExpression') {
    return (node.operator === 'or' && mayBeText(node.left, textNames)) || mayBeText(node.right, textNames);
  }
  if (node.type !== 'CallExpression') return node.type === 'StringLiteral';
  const [first] = node.arguments;
  const isNumericReply = first?.type === 'StringLiteral' && NUMERIC_REPLIES.includes(first.raw);
  return /^(unpack|redis\.p?call|string\.(sub|match|format))$/.test(nameOf(node.base)) && !isNumericReply;
}

const rangeOf = (node: Node): readonly [number, number] => (node as Node & { range: [number, number] }).range;

/**
 * The variables whose latest assignment before `use` is of this kind. Scopes are ignored, so that a parameter counts too if
 * it has the name of the variable that is passed for it.
 */
function namesAt(use: Node, nodes: readonly Node[], isOfKind: typeof mayBeText): ReadonlySet<string> {
  const names = new Set<string>();
  for (const node of nodes) {
    if (node.type !== 'LocalStatement' && node.type !== 'AssignmentStatement') continue;
    if (rangeOf(node)[1] > rangeOf(use)[0]) continue;
    for (const [index, variable] of node.variables.entries()) {
      const value = node.init[index] ?? node.init.at(-1);
      if (value !== undefined && isOfKind(value, names)) names.add(nameOf(variable));
      else names.delete(nameOf(variable));
    }
  }
  return names;
}

/** Lua 5.1 converts text in these places, and Lua 5.4 raises an error. */
function numericOperandsOf(node: Node): readonly Expression[] {
  if (node.type === 'ForNumericStatement') return [node.start, node.end, ...(node.step === null ? [] : [node.step])];
  return node.type === 'CallExpression' && /^math\.m(ax|in)$/.test(nameOf(node.base)) ? node.arguments : [];
}

/** Lua 5.4 makes a float of these, which it writes as `2.0` in a key or an argument. */
function isFloat(node: Node): boolean {
  if (node.type === 'NumericLiteral') return !/^\d+$/.test(node.raw);
  return node.type === 'BinaryExpression' && ['/', '^'].includes(node.operator);
}

function isMissing(node: Node): boolean {
  const [library = '', name] = nameOf(node).split('.');
  if (name === undefined) return REMOVED_GLOBALS.includes(library);
  return COMMON_FUNCTIONS[library]?.includes(name) === false;
}

/** Returns the source of each construct that may fail or give another result on Lua 5.4. */
function differencesIn(source: string): readonly string[] {
  // The parser knows no later version than 5.3. The syntax of 5.4 only adds to that.
  const nodes = nodesOf(parse(source, { luaVersion: '5.3', comments: false, ranges: true }));
  const roundings = nodes.filter((node) => node.type === 'CallExpression' && nameOf(node.base) === 'math.floor');
  const rounded = new Set(roundings.flatMap(nodesOf));
  return [
    ...nodes.flatMap(numericOperandsOf).filter((operand) => mayBeText(operand, namesAt(operand, nodes, mayBeText))),
    ...nodes.filter((node) => isMissing(node) || (isFloat(node) && !rounded.has(node))),
  ].map((node) => source.slice(...rangeOf(node)));
}

describe('On Lua 5.4', () => {
  for (const [name, source] of Object.entries(LUA)) {
    it(`${name}.lua means the same as on Lua 5.1`, () => {
      expect(differencesIn(source)).to.eql([]);
    });
  }

  for (const [source, difference] of [
    ['local token, ttlMs = unpack(ARGV) return math.max(0, ttlMs)', 'ttlMs'],
    ["local count = redis.call('get', KEYS[1]) or 0 return math.min(count, 1)", 'count'],
    ['for i = 1, ARGV[1] do end', 'ARGV[1]'],
    ['return KEYS[1] .. #ARGV / 2', '#ARGV / 2'],
    ["return redis.call('pexpire', KEYS[1], 1e3)", '1e3'],
    ['return table.getn(KEYS)', 'table.getn'],
    ['return loadstring(ARGV[1])', 'loadstring'],
  ] as const) {
    it(`the check finds the difference in: ${source}`, () => {
      expect(differencesIn(source)).to.eql([difference]);
    });
  }
});

/** Whether the value may be a number of 100000000 or more, or comes from one of these variables. */
function mayBeLargeNumber(node: Expression, numberNames: ReadonlySet<string>): boolean {
  const mayBeLarge = (operand: Expression): boolean => mayBeLargeNumber(operand, numberNames);
  if (node.type === 'NumericLiteral') return node.value >= 1e8;
  if (node.type === 'BinaryExpression') return '+-*/%^'.includes(node.operator);
  if (node.type === 'LogicalExpression')
    return (node.operator === 'or' && mayBeLarge(node.left)) || mayBeLarge(node.right);
  if (node.type !== 'CallExpression') return numberNames.has(nameOf(node));
  const [first] = node.arguments;
  if (nameOf(node.base) === 'math.min')
    return !node.arguments.some((each) => each.type === 'NumericLiteral' && !mayBeLarge(each));
  return (
    /^(tonumber|math\..*|.*(Ms|Micros))$/.test(nameOf(node.base)) ||
    (first?.type === 'StringLiteral' && first.raw === "'pttl'")
  );
}

/**
 * Scores may have an exponent, and so may the fields of the reader index, which only `tonumber` reads. Ranks and offsets
 * stay far below the limit.
 */
const ACCEPTS_NUMBERS = /^'(zadd|zrange|getrange|setrange)'|^'hset', offsets/;

/** Returns the source of each argument of a command that may be a large number. */
function largeNumbersIn(source: string): readonly string[] {
  const nodes = nodesOf(parse(source, { comments: false, ranges: true }));
  const textOf = (node: Node): string => source.slice(...rangeOf(node));
  return nodes
    .flatMap((node) =>
      node.type === 'CallExpression' && /^(redis\.p?call|updateIndex|addField)$/.test(nameOf(node.base))
        ? [node.arguments]
        : [],
    )
    .filter((args) => !ACCEPTS_NUMBERS.test(args.map(textOf).join(', ')))
    .flatMap((args) => args.filter((each) => mayBeLargeNumber(each, namesAt(each, nodes, mayBeLargeNumber))))
    .map(textOf);
}

describe('On Redis 7.2.0 to 7.2.4, which pass the Lua number 100000000 to a command as 1e+8,', () => {
  for (const [name, source] of Object.entries(LUA)) {
    it(`${name}.lua passes large numbers as text`, () => {
      expect(largeNumbersIn(source)).to.eql([]);
    });
  }

  for (const argument of ['ttlMs', 'math.max(1, ttlMs)', 'ARGV[1] + 1', 'ARGV[2] or ttlMs', 'nowMs()', '100000000']) {
    it(`the check finds the argument ${argument}`, () => {
      const source = `local ttlMs = tonumber(ARGV[1]) redis.call('set', KEYS[1], 1, 'PX', ${argument})`;
      expect(largeNumbersIn(source)).to.eql([argument]);
    });
  }
});

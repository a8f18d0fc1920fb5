/**
 * Redis runs scripts on Lua 5.1, and Dragonfly on Lua 5.4. The other specs see only the first, so this one reads the
 * scripts for the constructs whose meaning differs.
 */
import { expect } from 'chai';
import { parse, type Expression, type Node } from 'luaparse';
import { LUA } from '../../../lib/storage/scripts.generated';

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
 * The variables whose latest assignment before `use` may be text. Scopes are ignored, so that a parameter counts too if
 * it has the name of the variable that is passed for it.
 */
function textNamesAt(use: Node, nodes: readonly Node[]): ReadonlySet<string> {
  const names = new Set<string>();
  for (const node of nodes) {
    if (node.type !== 'LocalStatement' && node.type !== 'AssignmentStatement') continue;
    if (rangeOf(node)[1] > rangeOf(use)[0]) continue;
    for (const [index, variable] of node.variables.entries()) {
      const value = node.init[index] ?? node.init.at(-1);
      if (value !== undefined && mayBeText(value, names)) names.add(nameOf(variable));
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
    ...nodes.flatMap(numericOperandsOf).filter((operand) => mayBeText(operand, textNamesAt(operand, nodes))),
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

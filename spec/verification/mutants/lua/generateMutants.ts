/**
 * Generates the mutants of the Lua files. Each has one change: a comparison is reversed, an `and` is swapped with an
 * `or`, or a write is dropped. Nobody chooses them, so they also cover the conditions that nobody has thought about.
 */
import type { CallExpression, Node } from 'luaparse';
import { childrenOf, includedPathOf, type LuaFiles, parseLua, rangeOf } from '../../../../scripts/luaBuilder';

export interface LuaMutant {
  /** The path within `lib/protocol/lua`. */
  readonly path: string;
  readonly line: number;
  /** Describes the change without its position, such as `a [< to >] b` or `drop dequeue(key, waiterId)`. */
  readonly change: string;
  /** The whole file with the change. */
  readonly source: string;
}

interface Replacement {
  readonly change: string;
  readonly text: string;
}

const OPPOSITES: Readonly<Record<string, string>> = {
  '==': '~=',
  '~=': '==',
  '<': '>',
  '>': '<',
  '<=': '>=',
  '>=': '<=',
  and: 'or',
  or: 'and',
};

/** Any other command counts as a write, so that a script cannot start to use one that is never dropped. */
const READS = new Set('exists get getrange hget hmget info pttl pubsub scan time type zrange zrank'.split(' '));

/** A dropped write seems to succeed, or the mutant would be caught merely for its reply. Other writes reply with 1. */
const REPLIES: Readonly<Record<string, string>> = { set: "({ ok = 'OK' })", zpopmin: '({})' };

export function generateMutants(files: LuaFiles): readonly LuaMutant[] {
  return [...files].flatMap(([path, source]) => {
    const visit = (node: Node): readonly LuaMutant[] => {
      // The call of a call statement is dropped with the statement, so only its arguments remain to be visited.
      const inner = childrenOf(node.type === 'CallStatement' ? node.expression : node).flatMap(visit);
      const replacement = replace(node, source);
      if (replacement === null) return inner;
      const [start, end] = rangeOf(node);
      const head = source.slice(0, start);
      const change = replacement.change.replace(/\s+/g, ' ');
      return [
        { path, line: head.split('\n').length, change, source: head + replacement.text + source.slice(end) },
        ...inner,
      ];
    };
    return visit(parseLua(path, source));
  });
}

function replace(node: Node, source: string): Replacement | null {
  const [start, end] = rangeOf(node);
  const text = source.slice(start, end);
  if (node.type === 'BinaryExpression' || node.type === 'LogicalExpression') {
    const { operator } = node;
    const opposite = OPPOSITES[operator];
    if (opposite === undefined) return null;
    const operatorAt = source.indexOf(operator, rangeOf(node.left)[1]);
    const [left, right] = [
      source.slice(start, operatorAt).trim(),
      source.slice(operatorAt + operator.length, end).trim(),
    ];
    // The parentheses keep the grouping, because `and` binds more tightly than `or`.
    return { change: `${left} [${operator} to ${opposite}] ${right}`, text: `((${left}) ${opposite} (${right}))` };
  }
  if (node.type === 'CallStatement') {
    // A function whose result is unused is called for its effect, which is usually a write.
    return includedPathOf(node) !== null || text.startsWith('table.') ? null : { change: `drop ${text}`, text: '' };
  }
  if (node.type !== 'CallExpression' || !/^redis\.p?call\(/.test(text)) return null;
  const command = commandOf(node);
  return READS.has(command) ? null : { change: `drop ${text}`, text: REPLIES[command] ?? '(1)' };
}

/** The name of the Redis command, or an empty string if the script computes it. */
function commandOf({ arguments: [name] }: CallExpression): string {
  return name?.type === 'StringLiteral' ? name.raw.slice(1, -1) : '';
}

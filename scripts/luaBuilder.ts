/**
 * Turns the files in `lib/protocol/lua` into self-contained Redis scripts. Each file at the top of that folder is one
 * script, and `lua/lib` holds what scripts share.
 *
 * - `include('name')` is replaced by `lib/name.lua`, unless an enclosing block has already included that file.
 * - An upper-case global is replaced by the constant of that name from `constants.ts` or `token.ts`.
 * - Any other unknown global is an error. This catches a typo or a missing include at build time.
 * - Comments are removed, so that editing one does not change the script's SHA-1.
 * - Unused local functions are removed.
 * - {@link PREAMBLE} is put in front.
 *
 * Redis creates every closure again on every call. That is why unused functions are removed, and why an include belongs
 * in the branch that needs it rather than at the top of a script.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Chunk, type Node, parse } from 'luaparse';
import * as constants from '../lib/protocol/constants';
import { CLAIM_OWNER_LENGTH } from '../lib/protocol/guardRecord';
import * as tokenLayout from '../lib/protocol/token';

/** The text of each Lua file by its path within the folder, such as `release.lua` or `lib/reserve.lua`. */
export type LuaFiles = ReadonlyMap<string, string>;

/** The replacement of a range of source text. */
interface Edit {
  readonly range: readonly [number, number];
  readonly text: string;
}

const CONSTANTS: Readonly<Record<string, unknown>> = { ...constants, ...tokenLayout, CLAIM_OWNER_LENGTH };

/** The globals that scripts may use. All of them exist in Redis 6.0. */
const REDIS_GLOBALS = new Set('redis KEYS ARGV string table math type tonumber unpack ipairs pcall'.split(' '));

/**
 * Begins every script.
 *
 * - Dragonfly lets a script use keys that it does not declare, such as wait queues, only if its first line has this
 *   flag. To other servers the line is a comment.
 * - Redis 6 with `lua-replicate-commands no` rejects a write that follows TIME, PTTL or SCAN, unless the script has asked
 *   for its commands to be replicated before its first write. Later versions always do that.
 */
const PREAMBLE = `--!df flags=allow-undeclared-keys
if redis.replicate_commands then redis.replicate_commands() end`;

/** @param root the root folder of the repository */
export function readLuaFiles(root: string): LuaFiles {
  const folder = join(root, 'lib', 'protocol', 'lua');
  const paths = [...readdirSync(folder), ...readdirSync(join(folder, 'lib')).map((name) => `lib/${name}`)];
  const read = (path: string): string => readFileSync(join(folder, path), 'utf8').replaceAll('\r\n', '\n');
  const luaPaths = paths.filter((path) => path.endsWith('.lua')).sort();
  return new Map(luaPaths.map((path) => [path, read(path)]));
}

/** Returns the source of each script by its name, which is its file name without the extension. */
export function buildScripts(files: LuaFiles): ReadonlyMap<string, string> {
  const paths = [...files.keys()].filter((path) => !path.includes('/'));
  return new Map(paths.map((path) => [path.slice(0, -'.lua'.length), buildScript(path, files)]));
}

/** Returns the text of `scripts.generated.ts`. */
export function generateModule(files: LuaFiles): string {
  const escape = (source: string): string => source.replace(/\\|`|\$\{/g, '\\$&');
  const entries = [...buildScripts(files)].map(
    ([name, source]) => `  ${name}: \`${PREAMBLE}\n${escape(source)}\n\`,\n`,
  );
  return (
    '// Generated from lib/protocol/lua by `npm run build:lua`. Do not edit.\n' +
    '// Read the .lua files instead: they have the comments and the names of the constants.\n\n' +
    `export const LUA: Readonly<Record<ScriptName, string>> = {\n${entries.join('')}};\n\n` +
    `type ScriptName =\n${entries.map((entry) => `  | '${entry.slice(2, entry.indexOf(':'))}'`).join('\n')};\n`
  );
}

/** Returns the source of one script, without the preamble. */
export function buildScript(path: string, files: LuaFiles): string {
  const expanded = expand(path, files, new Set());
  // The types of luaparse lack the list of globals that the `scope` option adds.
  const { globals } = parseLua(path, expanded) as unknown as { globals: readonly { name: string }[] };
  const unknown = globals.map(({ name }) => name).filter((name) => !REDIS_GLOBALS.has(name));
  if (unknown.length > 0) throw new Error(`${path}: undefined global ${unknown.join(', ')}`);
  return removeUnusedFunctions(path, expanded).replace(/\s+\n/g, '\n').trim();
}

/**
 * Returns a file without its comments, and with its includes and constants filled in.
 *
 * @param included the files whose definitions are visible where this file is included; this function adds to it
 */
function expand(path: string, files: LuaFiles, included: Set<string>): string {
  const source = files.get(path);
  if (source === undefined) throw new Error(`${path}: no such Lua file`);
  const chunk = parseLua(path, source);
  const edits: Edit[] = (chunk.comments ?? []).map((comment) => ({ range: rangeOf(comment), text: '' }));

  const visit = (node: Node, visible: Set<string>): void => {
    const includedPath = includedPathOf(node);
    if (includedPath !== null) {
      const [start] = rangeOf(node);
      const indentation = ' '.repeat(start - source.lastIndexOf('\n', start) - 1);
      const text = visible.has(includedPath) ? '' : expand(includedPath, files, visible.add(includedPath));
      edits.push({ range: rangeOf(node), text: text.trim().replaceAll('\n', `\n${indentation}`) });
    } else if (node.type === 'Identifier' && isConstant(node)) {
      edits.push({ range: rangeOf(node), text: literalOf(node.name) });
    } else {
      // A node with a body opens a Lua block. What is included there is not visible outside it.
      const scope = 'body' in node ? new Set(visible) : visible;
      for (const child of childrenOf(node)) visit(child, scope);
    }
  };
  for (const statement of chunk.body) visit(statement, included);
  return applyEdits(source, edits);
}

/**
 * Removes each local function whose name does not occur in the rest of its block, apart from other removed functions.
 */
function removeUnusedFunctions(path: string, source: string): string {
  const edits: Edit[] = [];
  const namesUsedBy = (node: Node): ReadonlySet<string> => {
    if (node.type === 'Identifier') return new Set([node.name]);
    const used = new Set<string>();
    // Walk backwards, because a local function can be called only by what follows it.
    for (const child of childrenOf(node).sort((left, right) => rangeOf(right)[0] - rangeOf(left)[0])) {
      const name = localFunctionNameOf(child);
      if (name !== null && !used.has(name)) edits.push({ range: rangeOf(child), text: '' });
      else for (const childName of namesUsedBy(child)) used.add(childName);
      if (name !== null) used.delete(name);
    }
    return used;
  };
  namesUsedBy(parseLua(path, source));
  return applyEdits(source, edits);
}

export function parseLua(path: string, source: string): Chunk {
  try {
    return parse(source, { ranges: true, scope: true, luaVersion: '5.1' });
  } catch (cause) {
    throw new Error(`${path}: ${(cause as Error).message}`, { cause });
  }
}

/** The path of the file that an `include('name')` statement refers to, or null for any other node. */
export function includedPathOf(node: Node): string | null {
  if (node.type !== 'CallStatement' || node.expression.type !== 'CallExpression') return null;
  const { base, arguments: args } = node.expression;
  const isInclude = base.type === 'Identifier' && base.name === 'include';
  return isInclude && args[0]?.type === 'StringLiteral' ? `lib/${args[0].raw.slice(1, -1)}.lua` : null;
}

function localFunctionNameOf(node: Node): string | null {
  const isLocalFunction = node.type === 'FunctionDeclaration' && node.isLocal;
  return isLocalFunction && node.identifier?.type === 'Identifier' ? node.identifier.name : null;
}

function isConstant(identifier: { readonly name: string; readonly isLocal?: boolean }): boolean {
  return identifier.isLocal === false && /^[A-Z_]+$/.test(identifier.name) && identifier.name in CONSTANTS;
}

function literalOf(name: string): string {
  const value = CONSTANTS[name];
  if (typeof value === 'number') return String(value);
  if (typeof value === 'string' && !/['\\\n]/.test(value)) return `'${value}'`;
  throw new Error(`The constant ${name} is neither a number nor a string that needs no escaping`);
}

const isNode = (value: unknown): value is Node => typeof value === 'object' && value !== null && 'type' in value;

export function childrenOf(node: Node): Node[] {
  const children: Node[] = [];
  for (const field in node) {
    if (field === 'globals' || field === 'comments') continue;
    const value: unknown = node[field as keyof Node];
    if (Array.isArray(value)) children.push(...value.filter(isNode));
    else if (isNode(value)) children.push(value);
  }
  return children;
}

/** The types of luaparse lack the range that the `ranges` option adds to each node. */
export function rangeOf(node: unknown): Edit['range'] {
  return (node as Pick<Edit, 'range'>).range;
}

function applyEdits(source: string, edits: readonly Edit[]): string {
  const lastFirst = edits.toSorted((left, right) => right.range[0] - left.range[0]);
  return lastFirst.reduce((text, edit) => text.slice(0, edit.range[0]) + edit.text + text.slice(edit.range[1]), source);
}

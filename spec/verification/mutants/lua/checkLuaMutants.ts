/** Runs each generated mutant against the tables of the scripts that include its file, all on one server. */
import { AssertionError } from 'chai';
import { buildScript, type LuaFiles } from '../../../../scripts/luaBuilder';
import { SCRIPT_NAMES, TABLES } from '../../../features/protocol/scriptTables';
import { type ScriptName, TableServer } from '../../../features/protocol/TableServer';
import type { LuaMutant } from './generateMutants';
import { HARMLESS } from './harmless';

/** The longest legitimate loops visit a thousand readers a few times. */
const MAX_ITERATIONS = 20_000;

/** Prints the survivors, and returns whether they are exactly the mutants that are listed as harmless. */
export async function checkLuaMutants(files: LuaFiles, mutants: readonly LuaMutant[]): Promise<boolean> {
  const server = await TableServer.start();
  try {
    // A row that fails anyway would seem to catch every mutant.
    const broken = await findBrokenRule(server, files, SCRIPT_NAMES);
    if (broken !== null) throw new Error(`"${broken}" fails without a mutant`);

    const counts = { caught: 0, harmless: 0, survived: 0, outdated: 0 };
    for (const { path, line, change, source } of mutants) {
      const names = SCRIPT_NAMES.filter((name) => includes(files, `${name}.lua`, path));
      const rule = await findBrokenRule(server, new Map(files).set(path, source), names);
      const { kind, reason } = judgeLuaMutant(rule, HARMLESS[path]?.[change]);
      counts[kind] += 1;
      if (kind !== 'caught') console.log(`${kind} lib/protocol/lua/${path}:${line}: ${change}\n         ${reason}`);
    }
    console.log(
      `\nThe tables caught ${counts.caught} of ${mutants.length} generated mutants, and ${counts.harmless} are harmless.\n`,
    );
    return counts.caught + counts.harmless === mutants.length;
  } finally {
    await server.stop();
  }
}

interface LuaVerdict {
  readonly kind: 'caught' | 'harmless' | 'survived' | 'outdated';
  readonly reason: string;
}

function judgeLuaMutant(brokenRule: string | null, excuse: string | undefined): LuaVerdict {
  if (brokenRule !== null) {
    if (excuse === undefined) return { kind: 'caught', reason: brokenRule };
    return { kind: 'outdated', reason: `It breaks "${brokenRule}", so remove it from harmless.ts.` };
  }
  if (excuse !== undefined) return { kind: 'harmless', reason: excuse };
  return {
    kind: 'survived',
    reason: 'Add a row to spec/features/protocol/tables, or remove the code if it has no effect.',
  };
}

/** Whether the file at `path` is the other one, or includes it directly or indirectly. */
function includes(files: LuaFiles, path: string, otherPath: string): boolean {
  const included = [...(files.get(path) ?? '').matchAll(/include\('(\w+)'\)/g)];
  return path === otherPath || included.some(([, name]) => includes(files, `lib/${name}.lua`, otherPath));
}

/** Returns the first rule that these scripts break, or null. A failed build or a dead server is an error instead. */
async function findBrokenRule(
  server: TableServer,
  files: LuaFiles,
  names: readonly ScriptName[],
): Promise<string | null> {
  for (const name of names) {
    const source = withBoundedLoops(buildScript(`${name}.lua`, files));
    for (const row of TABLES[name]) {
      try {
        await server.check(name, row, source);
      } catch (error) {
        if (error instanceof AssertionError) return `${name}.lua ${row.rule}`;
        throw error;
      }
    }
  }
  return null;
}

/**
 * Makes an endless loop fail. Redis cannot interrupt a script that has written, so it would block the server for good.
 */
function withBoundedLoops(source: string): string {
  const count = `iterations = iterations + 1 assert(iterations < ${MAX_ITERATIONS}, 'endless loop')`;
  return `local iterations = 0\n${source.replace(/\bwhile\b.*?\bdo\b|\brepeat\b/gs, `$& ${count}`)}`;
}

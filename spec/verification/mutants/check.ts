/**
 * `npm run check:mutants`: plants each bug of `mutants.ts` in a copy of the project, and fails unless its test catches it.
 * Before that, it runs the generated mutants of the Lua scripts against the scripts' tables.
 *
 * With `-- TEXT...`, it plants only the bugs whose description, file or spec contains one of the texts. The text
 * `generated` selects all generated mutants. With `-- --dry-run`, it only checks that each listed bug can be planted.
 */
import { readLuaFiles } from '../../../scripts/luaBuilder';
import { checkLuaMutants } from './lua/checkLuaMutants';
import { generateMutants, type LuaMutant } from './lua/generateMutants';
import { findMismatch, type Mutant, ROOT } from './Mutant';
import { MUTANTS } from './mutants';
import { judge, type Verdict } from './verdict';
import { type Report, Workspace } from './Workspace';

/** Returns how many of the bugs were caught. */
async function check(mutants: readonly Mutant[]): Promise<number> {
  const workspace = new Workspace();
  let caughtCount = 0;
  for (const spec of new Set(mutants.map((mutant) => mutant.spec))) {
    const group = mutants.filter((mutant) => mutant.spec === spec);
    const titles = group.map(({ title }) => title);
    const clean = await workspace.run(spec, titles);
    for (const mutant of group) {
      const { kind, reason } = await tryMutant(workspace, mutant, clean);
      console.log(`${kind.padEnd(8)} ${mutant.file}: ${mutant.bug}\n         ${reason}`);
      if (kind === 'caught') caughtCount += 1;
    }
  }
  return caughtCount;
}

async function tryMutant(workspace: Workspace, mutant: Mutant, clean: Report): Promise<Verdict> {
  const mismatch = findMismatch(mutant);
  if (mismatch !== null) return { kind: 'unclear', reason: mismatch };
  return judge(mutant, clean, await workspace.runWith(mutant));
}

function matches(mutant: Mutant | LuaMutant, filter: string): boolean {
  if ('spec' in mutant) return [mutant.bug, mutant.file, mutant.spec].some((text) => text.includes(filter));
  return filter === 'generated' || `lib/protocol/lua/${mutant.path}`.includes(filter);
}

async function main(filters: readonly string[]): Promise<void> {
  const files = readLuaFiles(ROOT);
  const generated = generateMutants(files);
  const unknown = filters.find((filter) => ![...MUTANTS, ...generated].some((mutant) => matches(mutant, filter)));
  if (unknown !== undefined) {
    console.error(`No bug has "${unknown}" in its description, file or spec.`);
    console.error('Usage: npm run check:mutants [-- TEXT... | -- --dry-run]');
    process.exitCode = 2;
    return;
  }

  const isSelected = (mutant: Mutant | LuaMutant): boolean =>
    filters.length === 0 || filters.some((text) => matches(mutant, text));
  const luaMutants = generated.filter(isSelected);
  if (luaMutants.length > 0 && !(await checkLuaMutants(files, luaMutants))) process.exitCode = 1;

  const mutants = MUTANTS.filter(isSelected);
  if (mutants.length === 0) return;
  const caughtCount = await check(mutants);
  console.log(`\nThe specs caught ${caughtCount} of ${mutants.length} bugs.`);
  if (caughtCount < mutants.length) process.exitCode = 1;
}

function checkLists(): void {
  const mismatches = MUTANTS.flatMap((mutant) => findMismatch(mutant) ?? []);
  if (mismatches.length === 0) return console.log(`All ${MUTANTS.length} listed bugs can be planted.`);
  console.error(`Update spec/verification/mutants/lists:\n${mismatches.join('\n')}`);
  process.exitCode = 1;
}

if (process.argv.includes('--dry-run')) checkLists();
else void main(process.argv.slice(2));

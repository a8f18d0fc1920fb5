/**
 * `npm run check:mutants`: plants each bug of `mutants.ts` in a copy of the project, and fails unless its test catches it.
 * With `-- TEXT...`, it plants only the bugs whose description, file or spec contains one of the texts.
 */
import { findMismatch, type Mutant } from './Mutant';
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

async function main(filters: readonly string[]): Promise<void> {
  const matches = ({ bug, file, spec }: Mutant, filter: string): boolean =>
    [bug, file, spec].some((text) => text.includes(filter));
  const unknown = filters.find((filter) => !MUTANTS.some((mutant) => matches(mutant, filter)));
  if (unknown !== undefined) {
    console.error(`No bug has "${unknown}" in its description, file or spec.`);
    console.error('Usage: npm run check:mutants [-- TEXT...]');
    process.exitCode = 2;
    return;
  }

  const mutants = MUTANTS.filter((mutant) => filters.length === 0 || filters.some((text) => matches(mutant, text)));
  const caughtCount = await check(mutants);
  console.log(`\nThe specs caught ${caughtCount} of ${mutants.length} bugs.`);
  if (caughtCount < mutants.length) process.exitCode = 1;
}

void main(process.argv.slice(2));

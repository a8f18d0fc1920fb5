/** Runs a program on `redlock` and on the drop-in class. They must agree, except where the manual says otherwise. */
import Upstream from 'redlock';
import { Redlock } from '../../../lib';
import { DropInProgramRun } from './DropInProgramRun';
import type { DropInProgram } from './dropInPrograms';
import { type Difference, findKnownDifference } from './knownDifferences';

/** @returns the differences that no row of the manual explains */
export function compareDropIn(program: DropInProgram): readonly string[] {
  const theirs = new DropInProgramRun(program, Upstream).run();
  const ours = new DropInProgramRun(program, Redlock as unknown as typeof Upstream).run();
  if (ours.some(({ outcome }) => outcome === 'pending')) return ['every call settles'];
  for (const [index, { outcome, ...place }] of theirs.entries()) {
    const difference: Difference = { ...place, theirs: outcome, ours: ours[index]?.outcome ?? 'missing' };
    if (difference.ours === difference.theirs) continue;
    const known = findKnownDifference(difference, program);
    if (known === undefined) return [`both libraries agree, but ${JSON.stringify(difference)}`];
    if (known.changesLocks) break;
  }
  return [];
}

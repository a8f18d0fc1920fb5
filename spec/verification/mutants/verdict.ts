import type { Mutant } from './Mutant';
import type { Report, TestResult } from './Workspace';

export interface Verdict {
  /** `unclear` means that the test shows nothing about the bug. */
  readonly kind: 'caught' | 'survived' | 'unclear';
  readonly reason: string;
}

/**
 * Compares the runs without and with a bug. Only a failure of the named test counts. A spec that cannot be loaded, a failed
 * hook or Mocha's timeout would also occur with a test that asserts nothing.
 */
export function judge({ title }: Pick<Mutant, 'title'>, clean: Report, mutated: Report): Verdict {
  const isNamed = ({ fullTitle }: TestResult): boolean => fullTitle.includes(title);
  const [cleanFailure] = clean.failures;
  if (cleanFailure !== undefined) return { kind: 'unclear', reason: `without the bug, ${describe(cleanFailure)}` };
  if (!clean.tests.some(isNamed)) return { kind: 'unclear', reason: 'without the bug, the test did not run' };

  const failed = mutated.tests.find(({ err }) => err.message !== undefined && err.code !== 'ERR_MOCHA_TIMEOUT');
  if (failed !== undefined) return { kind: 'caught', reason: describe(failed) };
  const [otherFailure] = mutated.failures;
  if (otherFailure !== undefined) return { kind: 'unclear', reason: `with the bug, ${describe(otherFailure)}` };
  if (mutated.tests.length === 0) return { kind: 'unclear', reason: 'with the bug, the test did not run' };
  return { kind: 'survived', reason: `"${title}" passes` };
}

function describe({ fullTitle, err }: TestResult): string {
  return `"${fullTitle}" fails: ${err.message?.split('\n')[0]}`;
}

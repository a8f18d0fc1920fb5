import type * as fc from 'fast-check';
import { samplesOf, shrink } from '../sampling';

export interface Search {
  readonly seed: number;
  readonly count: number;
}

export interface SearchResult {
  readonly count: number;
  /** The violations of the first program that has any, followed by that program after shrinking. */
  readonly failure: string;
}

/** Runs random programs until one has a violation. An unhandled rejection is one in any program. */
export function search<Program>(
  programs: fc.Arbitrary<Program>,
  findViolations: (program: Program) => readonly string[],
  { seed, count }: Search,
): SearchResult {
  const rejections: string[] = [];
  const onRejection = (reason: unknown): void => void rejections.push(`no rejection is unhandled: ${String(reason)}`);
  process.on('unhandledRejection', onRejection);
  const violationsOf = (program: Program): readonly string[] => {
    try {
      return [...new Set([...findViolations(program), ...rejections.splice(0)])];
    } catch (error) {
      return [`the program can be run: ${String(error)}`];
    }
  };
  let violations: readonly string[] = [];
  const fails = (program: Program): boolean => {
    const found = violationsOf(program);
    if (found.length > 0) violations = found;
    return found.length > 0;
  };
  let runs = 0;
  const failing = samplesOf(programs, seed)
    .take(count)
    .find(({ value }) => {
      runs += 1;
      return fails(value);
    });
  const shortest = failing && JSON.stringify(shrink(programs, failing, fails));
  process.off('unhandledRejection', onRejection);
  return { count: runs, failure: failing ? `Violated: ${violations.join('; ')}\n${shortest}` : '' };
}

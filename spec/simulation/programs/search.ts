import fc from 'fast-check';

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
  const property = fc.property(programs, (program) => {
    const violations = new Set([...findViolations(program), ...rejections.splice(0)]);
    if (violations.size > 0) throw new Error(`Violated: ${[...violations].join('; ')}`);
  });
  const { failed, numRuns, errorInstance, counterexample } = fc.check(property, {
    seed,
    numRuns: count,
    unbiased: true,
  });
  process.off('unhandledRejection', onRejection);
  return { count: numRuns, failure: failed ? `${String(errorInstance)}\n${JSON.stringify(counterexample?.[0])}` : '' };
}

/** The programs of `properties.spec.ts`: nested calls, during which a stop and a loss may arrive. */
import * as fc from 'fast-check';

export interface Call {
  readonly method: 'withLock' | 'acquire' | 'job' | 'job with retry';
  /** Another host holds `busy`. `enclosing` re-enters the caller's lock, or is a mutex where that is impossible. */
  readonly lock: 'mutex' | 'list' | 'permit' | 'read' | 'write' | 'busy' | 'enclosing';
  /** Null leaves the option out. `outer` is the signal of the caller's lease. */
  readonly stopOn: readonly ('shutdown' | 'outer')[] | null;
  /** What the callback does before each step. */
  readonly habit:
    | 'nothing'
    | 'logs its signal'
    | 'returns at its signal'
    | 'returns at the shutdown'
    | 'throws the reason'
    | 'throws an AbortError';
  /** Whether the callback goes on after an inner call has been refused. */
  readonly skipsRefusals: boolean;
  /** Null is a step without a lock. */
  readonly steps: readonly (Call | null)[];
}

export interface Program {
  readonly call: Call;
  /** The steps of all callbacks are counted together. */
  readonly shutdownAtStep: number | null;
  readonly reason: 'the default' | 'a timeout' | 'an Error' | 'a string';
  readonly lossAtStep: number | null;
  /** Chooses the lock that is lost, among those that are held at that step. */
  readonly victim: number;
}

const MAX_DEPTH = 3;

function calls(depth: number): fc.Arbitrary<Call> {
  const step = depth === MAX_DEPTH ? fc.constant(null) : fc.option(calls(depth + 1), { freq: 2 });
  return fc.record<Call>({
    method: fc.constantFrom('withLock', 'withLock', 'acquire', 'job', 'job with retry'),
    lock: fc.constantFrom('mutex', 'list', 'permit', 'read', 'write', 'busy', 'enclosing', 'enclosing', 'enclosing'),
    stopOn: fc.option(fc.shuffledSubarray(['shutdown', 'outer'] as const)),
    habit: fc.constantFrom(
      'nothing',
      'logs its signal',
      'returns at its signal',
      'returns at the shutdown',
      'throws the reason',
      'throws an AbortError',
    ),
    skipsRefusals: fc.boolean(),
    steps: fc.array(step, { minLength: 1, maxLength: 3 }),
  });
}

export const programs: fc.Arbitrary<Program> = fc.record({
  call: calls(0),
  shutdownAtStep: fc.option(fc.nat(5), { freq: 4 }),
  reason: fc.constantFrom('the default', 'a timeout', 'an Error', 'a string'),
  lossAtStep: fc.option(fc.nat(5), { freq: 2 }),
  victim: fc.nat(MAX_DEPTH),
});

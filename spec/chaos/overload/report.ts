/** Formats the verdicts of an overload run for the terminal. */
import { hasPassed, NORMAL_PERCENT, SLOW_CALL_MS, type OverloadVerdict } from './verdict';

type Row = readonly [name: string, figureOf: (verdict: OverloadVerdict) => number | string, meaning: string];

const ROWS: readonly Row[] = [
  [
    'recovery',
    ({ recoverySeconds }) => (recoverySeconds === null ? 'none' : `${recoverySeconds} s`),
    `the time after the hang until ${NORMAL_PERCENT}% of the calls kept succeeding within ${SLOW_CALL_MS} ms`,
  ],
  ['calls', ({ calls }) => calls, 'calls that arrived before, during and after the hang'],
  ['failed calls', ({ failedCalls }) => failedCalls, 'calls that threw an error'],
  ['slow calls', ({ slowCalls }) => slowCalls, `other calls that took more than ${SLOW_CALL_MS} ms`],
  ['lost locks', ({ lostLocks }) => lostLocks, 'renewed locks that the library reported as lost'],
  [
    'longest stall',
    ({ longestStallMs }) => `${Math.round(longestStallMs)} ms`,
    'the longest delay of this process; several hundred ms can distort the result',
  ],
];

export function describeOverload(ours: OverloadVerdict, redlock: OverloadVerdict): string {
  const columns = (name: string, ...figures: readonly (number | string)[]): string =>
    `  ${name.padEnd(13)}${figures.map((figure) => String(figure).padStart(13)).join('')}`;
  return [
    columns('', 'this library', 'redlock'),
    ...ROWS.map(([name, figureOf, meaning]) => `${columns(name, figureOf(ours), figureOf(redlock))}  ${meaning}`),
    hasPassed(ours) ? '  No violation was found.' : '  Violation: this library must recover, and keep every lock.',
  ].join('\n');
}

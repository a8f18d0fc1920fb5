/** Formats the checker's findings for the terminal. */
import type { Overlap } from './overlaps';
import { isClean, type Leftover, type Verdict } from './checker';
import type { Unsettled } from './deadlines';
import type { FencedInterval, TokenViolation } from './fencingTokens';

/** The report lists this many violations of each kind, and only counts the rest. */
const MAX_SHOWN = 5;

export function describe(verdict: Verdict): string {
  const {
    sections,
    overlaps,
    tokens,
    unsettled,
    orphanedLocks,
    unrecovered,
    failures,
    withoutQuorumMs,
    longestGapMs,
    outcomes,
  } = verdict;
  const rows: readonly (readonly [string, number | string, string])[] = [
    ['sections', sections, 'the number of times that a worker held a lock'],
    ['overlaps', overlaps.length, 'the number of times that two workers held one lock'],
    [
      'tokens',
      tokens.violations.length,
      `fencing tokens that did not increase, or that the store rejected from a valid holder, out of ${tokens.intervals}`,
    ],
    ['late writes', tokens.rejectedLateWrites, 'writes that the store rejected after their worker had lost the lock'],
    ['unsettled', unsettled.length, 'calls that did not settle in time'],
    ['orphaned locks', orphanedLocks.length, 'locks without a holder at the end'],
    ['unrecovered', unrecovered.length, 'workers that could not use every master after the faults'],
    ['failures', failures.length, 'workers that crashed, and undocumented errors'],
    [
      'no quorum',
      `${(withoutQuorumMs / 1000).toFixed(1)} s`,
      'the longest time that a worker had no quorum although enough masters were available',
    ],
    ['longest gap', `${(longestGapMs / 1000).toFixed(1)} s`, 'the longest time in which no worker held a lock'],
  ];
  return [
    ...rows.map(([name, figure, meaning]) => `  ${name.padEnd(14)}${String(figure).padStart(7)}  ${meaning}`),
    `  calls: ${[...outcomes]
      .sort()
      .map(([name, count]) => `${name} ${count}`)
      .join(', ')}`,
    ...details('overlap', overlaps.map(describeOverlap)),
    ...details('token', tokens.violations.map(describeToken)),
    ...details('unsettled', unsettled.map(describeUnsettled)),
    ...details('orphaned lock', orphanedLocks.map(describeLeftover)),
    ...details(
      'unrecovered',
      unrecovered.map((name) => `worker ${name}`),
    ),
    ...details('failure', failures),
    isClean(verdict) ? '  No violation was found.' : '  Violations were found.',
  ].join('\n');
}

function details(name: string, texts: readonly string[]): readonly string[] {
  const shown = texts.slice(0, MAX_SHOWN).map((text) => `  ${name}: ${text}`);
  return texts.length > MAX_SHOWN ? [...shown, `  ${name}: and ${texts.length - MAX_SHOWN} more`] : shown;
}

function describeOverlap({ key, first, second, forMs }: Overlap): string {
  const span = (interval: { fromMs: number; toMs: number }): string => `${ms(interval.fromMs)} to ${ms(interval.toMs)}`;
  return `"${key}" for ${ms(forMs)} ms: worker ${first.worker} (${span(first)}), worker ${second.worker} (${span(second)})`;
}

function describeToken(violation: TokenViolation): string {
  if (violation.kind === 'rejected') {
    const { worker, key, token, atMs } = violation.write;
    return `"${key}": worker ${worker} had token ${token} rejected at ${ms(atMs)}; the store has ${violation.acceptedToken}`;
  }
  const { interval, previous } = violation;
  const describeHolder = (interval: FencedInterval): string =>
    `worker ${interval.worker} (${ms(interval.fromMs)} to ${ms(interval.toMs)}) has ${interval.token}`;
  return `"${interval.key}": ${describeHolder(previous)}, and after it ${describeHolder(interval)}`;
}

function describeUnsettled({ worker, operation, key, atMs, withinMs, tookMs }: Unsettled): string {
  const took = tookMs === null ? 'never' : `after ${ms(tookMs)} ms`;
  return `worker ${worker} ${operation}("${key}") at ${ms(atMs)}: settled ${took}, but the limit is ${withinMs} ms`;
}

function describeLeftover({ master, key, remainingMs }: Leftover): string {
  return `"${key}" on ${master}, for ${remainingMs} ms more`;
}

function ms(value: number): string {
  return value.toFixed(1);
}

/** The differences between `redlock` and the drop-in class that a program can observe on healthy masters. */
import type { Observation } from './DropInProgramRun';
import type { DropInCall, DropInProgram, Moment } from './dropInPrograms';

export type Difference = Omit<Observation, 'outcome'> & { readonly theirs: string; readonly ours: string };

interface KnownDifference {
  /** The subject of the row in `docs/migrating.md` that documents the difference. */
  readonly row: string;
  /** Whether the two runs may hold different locks afterwards, so that the rest of them cannot be compared. */
  readonly changesLocks: boolean;
  readonly explains: (difference: Difference, history: { readonly soFar: string; readonly now: string }) => boolean;
}

const callsOf = (moment: Moment): DropInCall[] => (typeof moment === 'object' ? moment.map(([, call]) => call) : []);
const isAcquiring = (subject: string): boolean => ['acquire', 'using', 'rival'].includes(subject);

/** The moments as text, one on each line, such as `acquire(a,b) release`. */
function textOf(moments: readonly Moment[]): string {
  const describe = (call: DropInCall): string => ('keys' in call ? `${call.do}(${call.keys.join()})` : call.do);
  return moments.map((each) => (typeof each === 'string' ? each : callsOf(each).map(describe).join(' '))).join('\n');
}

export function findKnownDifference(difference: Difference, { moments }: DropInProgram): KnownDifference | undefined {
  const soFar = moments.slice(0, difference.moment + 1);
  const history = { soFar: textOf(soFar), now: textOf(soFar.slice(difference.moment)) };
  return KNOWN_DIFFERENCES.find(({ explains }) => explains(difference, history));
}

const KNOWN_DIFFERENCES: readonly KnownDifference[] = [
  {
    row: 'The `expiration` that `extend` returns',
    changesLocks: false,
    explains: ({ subject, theirs, ours }, { soFar, now }) =>
      /extend.*(release|extend)/.test(soFar) &&
      now.includes('extend') &&
      theirs.includes('Error') &&
      (subject === 'events' ? ours === '' : subject === 'extend' && ours.includes('after 0 attempts')),
  },
  {
    row: '`using` extends the lock when',
    changesLocks: false,
    explains: ({ subject, theirs, ours }, { soFar }) =>
      subject === 'events' && /using.*(deleted|quit)/s.test(soFar) && ours.length < theirs.length,
  },
  {
    // If `quit` ends the renewals, the lock expires at a time that depends on the last one.
    row: '`using` extends the lock when',
    changesLocks: true,
    explains: ({ subject }, { soFar }) => subject === 'rival' && /using.*quit/s.test(soFar),
  },
  {
    row: '`quit` lets earlier commands finish',
    changesLocks: true,
    // A closed client gives a plain `Error`. An earlier `extend` or `release` must not get that from this library,
    // unless it had to wait for another extension.
    explains: ({ subject, theirs, ours }, { now }) => {
      const mustFinish = subject === 'release' || (subject === 'extend' && !/extend.*extend/.test(now));
      return now.includes('quit') && /\bError\b/.test(mustFinish ? theirs : `${theirs} ${ours}`);
    },
  },
  {
    row: 'Calls reach a server in the order',
    changesLocks: true,
    explains: ({ subject }, { now }) =>
      (subject === 'events' || isAcquiring(subject)) && /(acquire|using).*release/.test(now),
  },
  {
    row: 'A lock that has lost one of its keys',
    changesLocks: true,
    explains: ({ subject, theirs }, { soFar }) =>
      (subject === 'events' || isAcquiring(subject)) &&
      theirs.includes('ResourceLockedError') &&
      /acquire\(a,b\).*deleted.*extend|using\(a,b\).*deleted/s.test(soFar),
  },
];

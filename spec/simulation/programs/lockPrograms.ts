/** Random programs for `RedisLock`, as data. `LockProgramRun` runs them. */
import * as fc from 'fast-check';

/** Most locks have this key, so that the calls of a program meet each other and the rival. */
export const CONTENDED_KEY = 'a';
export const TTL_MS = 1_000;

const CALLS = ['withLock', 'campaign', 'oncePer', 'acquire', 'tryAcquire', 'acquireLock', 'singleFlight'] as const;
const KINDS = ['mutex', 'other key', 'both keys', 'read', 'permit'] as const;

export const KEYS = {
  mutex: [CONTENDED_KEY],
  read: [CONTENDED_KEY],
  'other key': ['b'],
  'both keys': [CONTENDED_KEY, 'b'],
  permit: ['permits'],
} as const;

/** Takes a lock, runs `body` under it, and gives it up. */
export interface Hold {
  readonly do: 'hold';
  readonly call: (typeof CALLS)[number];
  readonly kind: (typeof KINDS)[number];
  readonly options: {
    readonly timeout?: number;
    readonly autoRenew?: boolean;
    readonly maxHold?: number;
    readonly fencing?: boolean;
  };
  readonly nesting: 'none' | 'within' | 'reentrant';
  readonly body: readonly Step[];
  /** What a listener of the lock's signal does. Without steps there is none, so an expiry can go unnoticed. */
  readonly onAbort: readonly Step[];
}

/** `acquireLock` and `singleFlight` take no locker, so they ignore the kind, the options and the nesting. */
export function keysOf({ call, kind }: Hold): readonly string[] {
  return call === 'singleFlight' ? ['flight'] : KEYS[call === 'acquireLock' ? 'mutex' : kind];
}

/** `extend`, `release` and `handOver` apply to the lease of the enclosing {@link Hold}. */
export type Step =
  | Hold
  | { readonly do: 'without await'; readonly step: Step }
  | { readonly do: 'sleep' | 'block' | 'extend' | 'release' | 'close'; readonly ms: number }
  | { readonly do: 'handOver' | 'open' | 'getStatus' | 'throw' };

export interface LockProgram {
  readonly masters: number;
  /** Otherwise the first call opens the lock. */
  readonly opensFirst: boolean;
  readonly main: readonly Step[];
  /** What another part of the application does meanwhile, such as a request or a handler of SIGTERM. */
  readonly handler: { readonly afterMs: number; readonly steps: readonly Step[] };
  /** What the logger does when it receives this line, counted from 0. */
  readonly logger: { readonly line: number; readonly steps: readonly Step[] };
}

const weighted = <T>(...choices: [number, fc.Arbitrary<T>][]): fc.Arbitrary<T> =>
  fc.oneof({ withCrossShrink: true }, ...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })));

/** Prefers the first values. */
const mostly = <T>(count: number, values: readonly T[]): fc.Arbitrary<T> =>
  fc.oneof(fc.constantFrom(...values.slice(0, count)), fc.constantFrom(...values));

const timed = (action: Extract<Step, { ms: number }>['do'], ...times: number[]): fc.Arbitrary<Step> =>
  fc.constantFrom(...times).map((ms) => ({ do: action, ms }));

const work = weighted([2, timed('sleep', 7, 600, 1.2 * TTL_MS)], [1, timed('block', 1.5 * TTL_MS, 1.1 * TTL_MS, 50)]);
const leaseCall = weighted<Step>(
  [3, timed('release', 0, 5, 300)],
  [2, timed('extend', 2 * TTL_MS, 200)],
  [1, fc.constantFrom({ do: 'handOver' }, { do: 'throw' })],
);
const instanceCall = weighted<Step>(
  [2, timed('close', 0, 5 * TTL_MS, 0, 5 * TTL_MS, 300)],
  [1, fc.constantFrom({ do: 'open' }, { do: 'getStatus' })],
);

const nothing = fc.constant<Step[]>([]);

function steps(maxLength: number, ...choices: [number, fc.Arbitrary<Step>][]): fc.Arbitrary<Step[]> {
  const step = weighted(...choices);
  const withoutAwait = step.map((each): Step => ({ do: 'without await', step: each }));
  return fc.array(weighted([3, step], [1, withoutAwait]), { minLength: 1, maxLength });
}

function hold(depth: number): fc.Arbitrary<Step> {
  const nested = depth === 0 ? work : hold(depth - 1);
  const option = fc.constantFrom<Hold['options']>(
    { timeout: 0 },
    { autoRenew: false },
    { maxHold: 800 },
    { fencing: true },
  );
  return fc.record<Hold>({
    do: fc.constant('hold'),
    call: mostly(2, CALLS),
    kind: mostly(1, KINDS),
    options: fc.array(option, { maxLength: 2 }).map((list) => list.reduce((all, each) => ({ ...all, ...each }), {})),
    nesting: mostly(1, ['none', 'within', 'reentrant'] as const),
    body: steps(4, [4, work], [3, leaseCall], [2, nested], [1, instanceCall]),
    onAbort: weighted([1, nothing], [2, steps(2, [6, instanceCall], [1, leaseCall], [1, nested])]),
  });
}

const reaction = weighted([1, nothing], [4, steps(2, [3, instanceCall], [1, hold(0)])]);

export const lockPrograms = fc.record<LockProgram>({
  masters: fc.constantFrom(1, 1, 3),
  opensFirst: fc.boolean(),
  main: fc
    .tuple(hold(2), weighted([1, nothing], [2, steps(3, [2, hold(1)], [2, instanceCall], [1, work])]))
    .map((parts) => parts.flat()),
  handler: fc.record({ afterMs: fc.integer({ min: 0, max: TTL_MS / 2 }), steps: reaction }),
  logger: fc.record({ line: fc.nat(20), steps: reaction }),
});

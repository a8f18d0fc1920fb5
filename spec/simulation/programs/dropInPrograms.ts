/**
 * Random programs for the API of `redlock`, as data. A program is a series of moments, in each of which either the
 * application makes overlapping calls, or something happens to its lock. Locks expire and routines end between the
 * moments, so that no outcome depends on a millisecond.
 */
import * as fc from 'fast-check';
import { ROUND_TRIP_MS } from './World';

export const MOMENT_MS = 1_000;

/** `age` selects among the `Lock` objects of the earlier moments, of which 0 is the latest. */
export type DropInCall =
  | { readonly do: 'acquire'; readonly keys: string[]; readonly ms: number }
  | { readonly do: 'using'; readonly keys: string[]; readonly ms: number; readonly throws: boolean }
  | { readonly do: 'extend'; readonly age: number; readonly ms: number }
  | { readonly do: 'release'; readonly age: number }
  | { readonly do: 'quit' };

/** Each call comes this many ms after the previous one. With 0, it is made in the same tick. */
export type Burst = readonly (readonly [gapMs: number, call: DropInCall])[];

export type Moment = Burst | 'nothing happens' | 'the rival tries' | 'the key is deleted';

export interface DropInProgram {
  readonly masters: number;
  readonly retryCount: number;
  readonly moments: readonly Moment[];
}

const keys = fc.constantFrom(['a'], ['a'], ['b'], ['a', 'b']).map((list) => [...list]);
const age = fc.constantFrom(0, 0, 0, 1);
const ms = fc.constantFrom(30.5 * MOMENT_MS, 1.5 * MOMENT_MS);
const routineMs = fc.constantFrom(0.4 * MOMENT_MS, 2.4 * MOMENT_MS);
const acquire = fc.record({ do: fc.constant('acquire'), keys, ms });

const call: fc.Arbitrary<DropInCall> = fc.oneof(
  { weight: 3, arbitrary: acquire },
  { weight: 6, arbitrary: fc.record({ do: fc.constant('extend'), age, ms }) },
  { weight: 4, arbitrary: fc.record({ do: fc.constant('release'), age }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('using'), keys, ms: routineMs, throws: fc.boolean() }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('quit') }) },
);

const gapMs = fc.constantFrom(0, 0.3 * ROUND_TRIP_MS, 2.5 * ROUND_TRIP_MS);

const moment: fc.Arbitrary<Moment> = fc.oneof(
  { weight: 2, arbitrary: fc.array(fc.tuple(gapMs, call), { minLength: 1, maxLength: 3 }) },
  { weight: 1, arbitrary: fc.constantFrom('nothing happens', 'the rival tries', 'the key is deleted') },
);

export const dropInPrograms = fc.record<DropInProgram>({
  masters: fc.constantFrom(1, 1, 3),
  retryCount: fc.constantFrom(0, 2),
  moments: fc
    .tuple(acquire, fc.array(moment, { minLength: 1, maxLength: 7 }))
    .map(([first, rest]) => [[[0, first]], ...rest]),
});

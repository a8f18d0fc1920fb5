/**
 * Draws and shrinks values without fast-check's runners, which are asynchronous. A simulation drains Node's microtask
 * queue between its events, which has no effect if the simulation itself was started from a microtask.
 */
import * as fc from 'fast-check';
import { xorshift128plus } from 'pure-rand/generator/xorshift128plus';

/** The endless series of values for a seed. They lack fast-check's bias, which would make the first ones small. */
export function* samplesOf<T>(arbitrary: fc.Arbitrary<T>, seed: number): Generator<fc.Value<T>, never> {
  const generator = xorshift128plus(seed);
  for (;;) {
    generator.jump();
    yield arbitrary.generate(new fc.Random(generator), undefined);
  }
}

/** Replaces a failing sample with a smaller one, for as long as there is one that fails too. */
export function shrink<T>(arbitrary: fc.Arbitrary<T>, sample: fc.Value<T>, fails: (value: T) => boolean): T {
  let smallest = sample;
  for (;;) {
    const smaller = arbitrary.shrink(smallest.value, smallest.context).find(({ value }) => fails(value));
    if (smaller === undefined) return smallest.value;
    smallest = smaller;
  }
}

/** A test that sets only the default, or only the option of the call, passes whichever one the library prefers. */
import { expect } from 'chai';
import { singleFlight, type RedisLock } from '../../../../lib';
import { GUARD_MS, useVirtualMasters } from '../../../support/virtualMasters';

interface Options {
  readonly timeout?: number;
  readonly signal?: AbortSignal;
  readonly context?: string;
}

type Call = (lock: RedisLock, defaults: Options, options: Options) => Promise<unknown>;

/** The key that a flight for `key` locks. */
const KEY = 'key/flight';
const HELD_MS = 1_000;
const [IMPATIENT, PATIENT] = [{ timeout: HELD_MS / 4 }, { timeout: HELD_MS * 4 }];

const CALLS: Readonly<Record<string, Call>> = {
  'a flight': (lock, defaults, options) =>
    singleFlight(lock, { ttl: GUARD_MS, ...defaults })('key', { get: () => null, compute: () => 'done', ...options }),
  'a mutex': (lock, defaults, options) =>
    lock.mutex(KEY, { ttl: GUARD_MS, ...defaults }).withLock(() => 'done', options),
};

for (const [subject, call] of Object.entries(CALLS)) {
  describe(`If ${subject} has a default and a call gives the same option,`, () => {
    const masters = useVirtualMasters();

    /** Makes the call while another instance holds the key for `HELD_MS`. Returns its result or its error. */
    async function outcomeOf(defaults: Options, options: Options): Promise<unknown> {
      const [holder, lock] = [await masters.open(), await masters.open()];
      await masters.run(holder.acquireLease(null, KEY, HELD_MS));
      return masters.run(call(lock, defaults, options).catch((error: unknown) => error));
    }

    it('the shorter timeout of the call applies', async () => {
      expect(await outcomeOf(PATIENT, IMPATIENT)).to.have.property('code', 'LOCK_TIMEOUT');
    });

    it('the longer timeout of the call applies', async () => {
      expect(await outcomeOf(IMPATIENT, PATIENT)).to.equal('done');
    });

    it('the signal of the call applies', async () => {
      const defaults = { ...PATIENT, signal: new AbortController().signal };

      expect(await outcomeOf(defaults, { signal: AbortSignal.abort('cancelled') })).to.equal('cancelled');
    });

    for (const [failure, timeout] of [
      ['a timeout', IMPATIENT.timeout],
      ['an invalid option', NaN],
    ] as const) {
      it(`the context of the call identifies ${failure}`, async () => {
        expect(await outcomeOf({ context: 'default' }, { context: 'call', timeout })).to.have.property(
          'trace_id',
          'call',
        );
      });
    }
  });
}

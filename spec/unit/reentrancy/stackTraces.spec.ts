import { expect } from 'chai';
import { restore, spy } from 'sinon';
import { RedisLock, singleFlight } from '../../../lib';
import { AwaiterSearch } from '../../../lib/runtime/stackTrace';

type Call = (lock: RedisLock) => (work: () => Promise<number>) => Promise<number>;

const CALLS: Readonly<Record<string, Call>> = {
  withLock: (lock) => (work) => lock.mutex('key').withLock(work),
  'a flight': (lock) => {
    const flight = singleFlight(lock);
    return (compute) => flight('key', { get: () => null, compute });
  },
};

describe('A call that meets a callback of its own process', () => {
  let lock: RedisLock;
  beforeEach(() => void (lock = new RedisLock('memory://stack-traces')));
  afterEach(async () => {
    restore();
    await lock.close();
  });

  for (const [name, create] of Object.entries(CALLS)) {
    it(`takes no stack trace in ${name}, if no callback has started it`, async () => {
      const call = create(lock);
      // A finished callback must not leave its mark on its caller.
      await call(async () => 0);
      const [started, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<number>()];
      const first = call(() => {
        started.resolve();
        return finished.promise;
      });
      await started.promise;
      const search = spy(AwaiterSearch.prototype, 'find');
      const second = call(() => finished.promise);
      await new Promise(setImmediate);
      finished.resolve(42);

      expect(await Promise.all([first, second])).to.eql([42, 42]);
      expect(search.callCount).to.equal(0);
    });
  }
});

/** What docs/api.md says about the order of processes, and the remedy that docs/locks.md gives for batches. */
import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { codeOf } from '../../support/codeOf';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

const BATCH_SIZE = 100;
const HOLD_MS = 20;
const BATCH_OPTIONS = { timeout: 60_000 };

const work = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, HOLD_MS));
const update = (lock: RedisLock): Promise<void> => lock.mutex('stock', BATCH_OPTIONS).withLock(work);

for (const masterCount of [1, 3]) {
  describe(`A call for a mutex on which batches have a backlog, on ${masterCount === 1 ? 'one master' : 'three masters'}`, () => {
    const masters = useVirtualMasters();
    const open = (): Promise<RedisLock> => masters.open({ ttl: GUARD_MS }, masterCount);

    /** Starts a batch in each worker, and then the call of an API. Returns that call's error code. */
    async function callBesideBatches(workerCount: number, run: (worker: RedisLock) => Promise<void>): Promise<unknown> {
      const workers: RedisLock[] = [];
      while (workers.length < workerCount) workers.push(await open());
      const api = await open();
      const batches = Promise.all(workers.flatMap((worker) => Array.from({ length: BATCH_SIZE }, () => run(worker))));
      await masters.advance(10 * HOLD_MS);
      const code = await masters.run(codeOf(api.mutex('stock', { timeout: 2_000 }).withLock(() => {})));
      await masters.run(batches, BATCH_OPTIONS.timeout);
      return code;
    }

    it('is served beside the backlog of one process', async () => {
      expect(await callBesideBatches(1, update)).to.equal(undefined);
    });

    it('waits for the backlogs of two processes', async () => {
      expect(await callBesideBatches(2, update)).to.equal('LOCK_TIMEOUT');
    });

    it('is served if the batches take a permit of an outer semaphore first', async () => {
      const updateWithPermit = (worker: RedisLock): Promise<void> =>
        worker.semaphore('stock/batches', 2, BATCH_OPTIONS).withLock(() => update(worker));

      expect(await callBesideBatches(2, updateWithPermit)).to.equal(undefined);
    });
  });
}

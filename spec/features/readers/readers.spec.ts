import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { until } from '../../support/until';
import { GENEROUS_TIMEOUTS, useLocks, useMasters } from '../../support/locks';
import { inBackground, promptly } from '../../support/waiting';

const TTL_MS = 30_000;
/** Longer than any test. */
const LONG_MS = 600_000;
const SHARED = { shared: true, timeout: TTL_MS } as const;
const EXCLUSIVE = { timeout: TTL_MS } as const;

for (const size of [1, 3]) {
  describe(`Readers and writers on ${size} masters`, () => {
    const masters = useMasters(size);
    const locks = useLocks(TTL_MS);
    const open = locks.opener(masters);

    it('never hold a key at the same time, and are all served', async () => {
      const clients = await Promise.all(Array.from({ length: 8 }, open));
      let [readers, writers, maxReaders] = [0, 0, 0];
      const overlaps: string[] = [];
      const callback = async (client: RedisLock, isWriter: boolean): Promise<void> => {
        for (let round = 0; round < 5; round += 1) {
          const lease = await client.acquireLease(null, 'prices', TTL_MS, isWriter ? EXCLUSIVE : SHARED);
          if (isWriter) writers += 1;
          else readers += 1;
          maxReaders = Math.max(maxReaders, readers);
          if (writers > 1 || (writers === 1 && readers > 0)) overlaps.push(`${writers} writers, ${readers} readers`);
          await new Promise((resolve) => setTimeout(resolve, 2));
          if (isWriter) writers -= 1;
          else readers -= 1;
          await lease.release();
        }
      };
      await Promise.all(clients.map((client, index) => callback(client, index < 2)));

      expect(overlaps).to.eql([]);
      expect(maxReaders).to.be.above(1);
    });

    it('admit no new reader while a writer waits', async () => {
      const [reader, writer, late] = await Promise.all([open(), open(), open()]);
      const reading = await reader.acquireLease(null, 'prices', TTL_MS, SHARED);
      const writing = writer.acquireLease(null, 'prices', TTL_MS, EXCLUSIVE);
      await until(async () => (await reader.inspect('prices')).waiters.length === 1, 'the writer waits');
      expect(await late.tryAcquireLease(null, 'prices', TTL_MS, { shared: true })).to.equal(null);
      await reading.release();

      expect((await writing).isValid()).to.equal(true);
    });

    it('serve the readers that were queued behind a writer as soon as it gives up', async () => {
      const options = { ...GENEROUS_TIMEOUTS, retry_timeout: LONG_MS };
      const slow = locks.opener(masters, options);
      const [reader, writer, firstLate, secondLate] = await Promise.all([open(), slow(), slow(), slow()]);
      await reader.acquireLease(null, 'prices', LONG_MS, SHARED);
      const stop = new AbortController();
      const writing = writer.acquireLease(null, 'prices', TTL_MS, { ...EXCLUSIVE, signal: stop.signal });
      const ended = writing.catch((error: unknown) => error);
      const waits = async (count: number): Promise<boolean> =>
        (await reader.inspect('prices')).waiters.length === count;
      await until(() => waits(1), 'the writer waits');
      const late = [firstLate, secondLate].map((client) =>
        client.acquireLease(null, 'prices', TTL_MS, { shared: true, timeout: LONG_MS }),
      );
      await until(() => waits(3), 'the readers wait');
      stop.abort(new RangeError('enough'));

      expect(await ended).to.be.instanceOf(RangeError);
      expect((await Promise.all(late)).every((lease) => lease.isValid())).to.equal(true);
    });

    for (const keys of [['prices'], ['prices', 'stock']]) {
      it(`serve the readers between two writers of one process for ${keys.length} keys when the first gives up`, async () => {
        const slow = locks.opener(masters, { ...GENEROUS_TIMEOUTS, retry_timeout: LONG_MS });
        const [reader, writers, late] = await Promise.all([open(), slow(), slow()]);
        await reader.acquireLease(null, 'prices', LONG_MS, SHARED);
        const waits = async (count: number): Promise<boolean> =>
          (await reader.inspect('prices')).waiters.length === count;
        const stop = new AbortController();
        void inBackground(writers.acquireLease(null, keys, TTL_MS, { timeout: LONG_MS, signal: stop.signal }));
        await until(() => waits(1), 'the first writer waits');
        const reading = inBackground(late.acquireLease(null, 'prices', TTL_MS, { shared: true, timeout: LONG_MS }));
        await until(() => waits(2), 'the reader waits');
        // The masters order waits by estimates of their start, so the second writer must be clearly later.
        await sleep(500);
        void inBackground(writers.acquireLease(null, keys, TTL_MS, { timeout: LONG_MS }));
        await until(() => writers.getStatus().waiters === 2, 'both writers wait');
        stop.abort();

        expect((await promptly(reading, 'the reader is served')).isValid()).to.equal(true);
      });
    }

    it("keep one reader's lease while other readers come and go", async () => {
      const [reader, visitor] = await Promise.all([open(), open()]);
      const lease = await reader.acquireLease(null, 'prices', TTL_MS / 2, { shared: true });
      for (let round = 0; round < 5; round += 1) {
        const visitorLease = await visitor.acquireLease(null, 'prices', TTL_MS / 2, { shared: true });
        await lease.extend(TTL_MS);
        expect(await visitorLease.release()).to.have.property('kind', 'released');
      }
      expect(await visitor.tryAcquireLease(null, 'prices', TTL_MS)).to.equal(null);
      expect(await lease.release()).to.have.property('kind', 'released');
      expect(await visitor.tryAcquireLease(null, 'prices', TTL_MS)).not.to.equal(null);
    });

    it("leave the first reader's expiry as it is when a reader with a shorter TTL joins", async () => {
      const [reader, visitor] = await Promise.all([open(), open()]);
      await reader.acquireLease(null, 'prices', LONG_MS, SHARED);
      await (await visitor.acquireLease(null, 'prices', TTL_MS, SHARED)).release();

      const ttlsMs = await Promise.all(masters.map((master) => master.command('PTTL', 'prices')));
      expect(ttlsMs.filter((ttlMs) => Number(ttlMs) > TTL_MS)).to.have.length.above(size / 2);
    });

    it('are all shown by inspect, and forceRelease removes every reader', async () => {
      const [first, second, writer] = await Promise.all([open(), open(), open()]);
      for (const reader of [first, first, second]) await reader.acquireLease(null, 'prices', TTL_MS, { shared: true });
      const waiting = [1, 2].map(() => writer.acquireLease(null, 'prices', TTL_MS, EXCLUSIVE));
      await until(async () => (await first.inspect('prices')).waiters.length === 1, 'the writer waits');
      expect((await first.inspect('prices')).holders).to.have.length(3);
      expect(writer.getStatus().waits).to.eql([{ keys: ['prices'], waiters: 2 }]);
      expect(await first.forceRelease('prices')).to.have.length(3);
      await Promise.all(waiting.map(async (lease) => (await lease).release()));
    });

    it('get fencing tokens that increase from a writer to the next readers, and on to the next writer', async () => {
      const client = await open();
      const tokens: number[] = [];
      for (const shared of [false, true, true, false]) {
        const lease = await client.acquireLease(null, 'prices', TTL_MS, { shared, fencing: true });
        tokens.push(lease.fencingToken);
        await lease.release();
      }
      expect(tokens).to.eql([...tokens].sort((left, right) => left - right));
      expect(new Set(tokens).size).to.equal(4);
    });
  });
}

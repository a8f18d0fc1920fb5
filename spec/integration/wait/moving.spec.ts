import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import type { Lease, RedisLock } from '../../../lib';
import { addressesOf, UNHURRIED, useLocks, useMasters } from '../lock/locks';

const RETRY_MS = 400;
/** The three retries last for 1.2 s. The holders change for twice as long. */
const CHANGES = 24;
const CHANGE_EVERY_MS = 100;

const outcomeOf = (call: Promise<Lease>): Promise<unknown> =>
  call.then(
    async (lease) => (await lease.release()).kind,
    (error: { readonly code?: string }) => error.code,
  );

for (const where of ['3 masters', 'memory://'] as const) {
  describe(`A caller without a timeout, on ${where}`, () => {
    const masters = useMasters(where === 'memory://' ? 0 : 3);
    const locks = useLocks();
    const open = (): Promise<RedisLock> => {
      const connections = masters.length === 0 ? [{ uri: 'memory://moving' }] : addressesOf(masters);
      return locks.open({ connections, options: { ...UNHURRIED, retry_timeout: RETRY_MS } });
    };
    const readers = async (count: number): Promise<readonly Lease[]> => {
      const { read } = (await open()).readWriteLock('prices', { ttl: 60_000 });
      return Promise.all(Array.from({ length: count }, () => read.acquire({ timeout: 60_000 })));
    };
    const prices = async (): Promise<ReturnType<RedisLock['readWriteLock']>> => (await open()).readWriteLock('prices');

    // Many readers have an index.
    for (const staying of [2, 40]) {
      it(`waits while readers go one by one, down to ${staying}`, async () => {
        const [writer, reader, leases] = [await prices(), await prices(), await readers(CHANGES + staying)];
        const writing = outcomeOf(writer.write.acquire());
        // It may stand behind the writer.
        const reading = pause(CHANGE_EVERY_MS).then(() => outcomeOf(reader.read.acquire()));
        for (const lease of leases.slice(staying)) await pause(CHANGE_EVERY_MS).then(() => lease.release());
        await Promise.all(leases.map((lease) => lease.release()));

        expect([await writing, await reading]).to.eql(['released', 'released']);
      });

      it(`gives up while the same ${staying} readers stay, also if they renew`, async () => {
        const leases = await readers(staying);
        let outcome: unknown;
        void outcomeOf((await prices()).write.acquire()).then((one) => (outcome = one));
        for (let at = 0; outcome === undefined; at += 1)
          await pause(20).then(() => leases[at % staying]?.extend(60_000));

        expect(outcome).to.equal('LOCK_TIMEOUT');
      });
    }

    it('waits while one place of a semaphore goes from host to host, and another holder stays', async () => {
      const hosts = await Promise.all(Array.from({ length: CHANGES }, open));
      const staying = await (await open()).semaphore('exports', 2).acquire();
      const turns = hosts.map((host) => host.semaphore('exports', 2).withLock(() => pause(CHANGE_EVERY_MS, 'done')));
      const outcomes = await Promise.allSettled(turns);
      await staying.release();

      expect(outcomes.filter(({ status }) => status === 'rejected')).to.eql([]);
    });
  });
}

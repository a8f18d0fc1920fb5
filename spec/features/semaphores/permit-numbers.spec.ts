import { expect } from 'chai';
import { campaign, type Leadership, type Lease, type LeaseHandover, type LockHolder } from '../../../lib';
import { LONG, useLocks, useMasters } from '../../support/locks';
import { untilReady } from '../../support/readiness';
import { until } from '../../support/until';

for (const size of [1, 3]) {
  describe(`lease.permit on ${size === 1 ? 'one master' : `${size} masters`}`, () => {
    const locks = useLocks();
    const masters = useMasters(size);
    const open = locks.opener(masters, { key_prefix: 'app:', ttl: LONG });

    it('numbers the permits from 1, and gives a released number to the next holder', async () => {
      const [first, second] = [await open(), await open()];
      const leases: Lease[] = [];
      for (const lock of [first, second, first])
        leases.push(await lock.semaphore('pool', 3).acquire({ timeout: LONG }));
      expect(leases.map(({ permit }) => permit)).to.have.members([1, 2, 3]);

      await leases[0]?.release();
      const next = await second.semaphore('pool', 3).withLock(({ permit }) => permit, { timeout: LONG });
      expect(next).to.equal(leases[0]?.permit);
    });

    it('survives hand-overs', async () => {
      const [sender, receiver] = [await open(), await open()];
      const leases: Lease[] = [];
      while (leases.length < 3) leases.push(await sender.semaphore('pool', 3).acquire({ timeout: LONG }));

      for (const lease of leases) {
        const adopted = await receiver.adoptLease(JSON.parse(JSON.stringify(lease.handOver())) as LeaseHandover);
        const returned = await sender.adoptLease(adopted.handOver());
        expect([adopted.permit, returned.permit]).to.eql([lease.permit, lease.permit]);
      }
    });

    it("is optional in the type of a semaphore's lease, so that its variable can take any other lease", async () => {
      const lock = await open();
      let lease = await lock.semaphore('pool', 1).acquire({ timeout: LONG });
      lease = await lock.adoptLease(lease.handOver());

      expect(lease.permit).to.equal(1);
    });

    it('is that of the second permit in a nested call', async () => {
      const pool = (await open()).semaphore('pool', 2, { timeout: LONG });

      const permits = await pool.withLock((outer) =>
        pool.withLock((inner) => [outer.permit, inner.permit], { within: outer }),
      );
      expect(permits).to.have.members([1, 2]);
    });

    it('is set by the Pip.Services methods too', async () => {
      expect((await (await open()).acquireLease(null, 'pool', LONG, { places: 1 })).permit).to.equal(1);
    });

    it('reaches the leaders of a campaign, and the spare that replaces one', async () => {
      const leaders: { readonly permit: number | undefined; readonly stop: AbortController }[] = [];
      const stops = [1, 2, 3].map(() => new AbortController());
      const campaigns = stops.map(async (stop) =>
        campaign((await open()).semaphore('shards', 2), ({ permit }) => leaders.push({ permit, stop }), stop.signal),
      );
      await until(() => leaders.length === 2, 'two processes lead');
      leaders[0]?.stop.abort();
      await until(() => leaders.length === 3, 'the spare leads');
      for (const stop of stops) stop.abort();
      await Promise.all(campaigns);

      const [first, second, spare] = leaders.map(({ permit }) => permit);
      expect([first, second]).to.have.members([1, 2]);
      expect(spare).to.equal(first);
    });

    it('is reported for each holder by inspect, list and forceRelease', async () => {
      const lock = await open({ owner: 'web-1' });
      await untilReady(lock);
      const pool = lock.semaphore('pool', 1_000, { timeout: LONG });
      const leases = [await pool.acquire(), await pool.acquire(), await pool.acquire()];
      await leases.shift()?.release();
      const permits = leases.map(({ permit }) => permit);
      const permitsOf = (holders: readonly LockHolder[]): unknown[] =>
        holders.filter(({ masters }) => masters.length > size / 2).map(({ permit }) => permit);
      const key = `pool redlock:place:${permits[0]}`;

      expect(permitsOf((await pool.inspect()).holders)).to.have.members(permits);
      expect(permitsOf((await lock.inspect('pool')).holders)).to.have.members(permits);
      expect(permitsOf((await lock.list()).flatMap(({ holders }) => holders))).to.have.members(permits);
      expect(permitsOf((await lock.inspect(key)).holders)).to.eql([permits[0]]);
      expect(permitsOf(await lock.forceRelease(key))).to.eql([permits[0]]);
      expect(permitsOf(await lock.forceRelease('pool'))).to.eql([permits[1]]);
    });

    it('is not reported for data that is not a lock @real-masters', async () => {
      for (const master of masters) await master.command('SET', 'app:pool redlock:place:1', 'data');
      const { holders } = await (await open()).inspect('pool redlock:place:1');

      expect(holders.map((holder) => 'permit' in holder)).to.eql([false]);
    });

    it('is absent from the leadership and the holders of the other kinds of lock', async () => {
      const lock = await open();
      const stop = new AbortController();
      const seen: (Leadership | LockHolder)[] = [];
      await lock.readWriteLock('prices').read.acquire({ timeout: LONG });
      const lead = async (leadership: Leadership): Promise<void> => {
        seen.push(leadership, ...(await lock.list()).flatMap(({ holders }) => holders));
        stop.abort();
      };
      await campaign(lock.mutex('billing'), lead, stop.signal);

      expect(seen.map((value) => 'permit' in value)).to.eql([false, false, false]);
    });

    it('is undefined for the other kinds of lock', async () => {
      const lock = await open();

      for (const locker of [lock.mutex('a'), lock.mutex(['b', 'c']), lock.readWriteLock('d').read]) {
        expect((await locker.acquire()).permit).to.equal(undefined);
      }
    });
  });
}

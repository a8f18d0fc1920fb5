import { expect } from 'chai';
import { Descriptor, type Lease, oncePer, References, type RedisLock } from '../../../lib';
import { addressesOf, useLocks, useMasters } from '../../support/locks';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);

describe('Warnings about a TTL', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  let warnings: string[];

  async function open(options: object, connections: readonly unknown[] = addressesOf(masters)): Promise<RedisLock> {
    warnings = [];
    const warn = (_context: unknown, message: string): void => void warnings.push(message);
    const silent = (): void => {};
    const logger = { warn, info: silent, error: silent, trace: silent };
    const references = new References();
    references.put(new Descriptor('app', 'logger', 'x', 'y', '1.0'), logger);
    return locks.open({ connections, options }, references);
  }

  it('are logged for a TTL below twice node_timeout, once per instance', async () => {
    const lock = await open({ node_timeout: 30_000 });
    await lock.acquireLock('123', 'enough', 60_000);
    expect(warnings).to.eql([]);
    await lock.acquireLock('123', 'short', 59_999);
    await lock.tryAcquireLock('123', 'shorter', 50_000);

    expect(warnings).to.have.length(1);
    expect(warnings[0]).to.match(/59999 ms .*options\.node_timeout \(30000 ms\)/);
  });

  for (const method of ['acquire', 'tryAcquire'] as const) {
    it(`are logged once if ${method} has a longer maxHold, and does not say whether to renew`, async () => {
      const lock = await open({ ttl: 60_000 });
      const [ttl, maxHold] = [60_000, 60_001];
      await lock.mutex('callback', { ttl, maxHold }).withLock(() => {});
      const clear = [
        { ttl },
        { maxHold },
        { ttl, maxHold: ttl },
        ...[true, false].map((autoRenew) => ({ ttl, maxHold, autoRenew })),
      ];
      for (const [index, options] of clear.entries()) await lock.mutex(`clear/${index}`)[method](options);
      expect(warnings).to.eql([]);
      for (const key of ['first', 'second']) await lock.mutex(key, { ttl })[method]({ maxHold });

      expect(warnings).to.have.length(1);
      expect(warnings[0]).to.match(/"first".*maxHold.*autoRenew: true.*autoRenew: false/);
    });
  }

  it('cover the default TTL and the TTL of an adopted lease', async () => {
    const lock = await open({ node_timeout: 30_000, ttl: 40_000 });
    await lock.acquire('123', 'key');
    expect(warnings).to.have.length(1);

    const [previous, successor] = [await open({ node_timeout: 100 }), await open({ node_timeout: 20_000 })];
    const lease = await previous.acquireLease('123', 'other key', 30_000);
    await successor.adoptLease('123', lease.handOver());
    expect(warnings).to.have.length(1);
  });

  it('name the period of oncePer if that is what is too short, and still cover a later TTL', async () => {
    const lock = await open({ node_timeout: 30_000 });
    await oncePer(lock.mutex('job', { ttl: 60_000 }), 20_000, () => {});
    expect(warnings).to.have.length(1);
    expectWording(warnings[0]?.replace(/\d+ ms/, 'N ms')).to.include('period');

    await lock.acquireLock('123', 'short', 50_000);
    expect(warnings).to.have.length(2);
    expect(warnings[1]).to.match(/TTL.* 50000 ms/);
  });

  it('cover a keepFor above the restart guard on several masters, but no such TTL', async () => {
    for (const count of [1, masters.length]) {
      const lock = await open({ node_timeout: 30_000 }, addressesOf(masters).slice(0, count));
      const acquire = (key: string): Promise<Lease> => lock.acquireLease(null, `${key}/${count}`, 300_000);
      await (await (await acquire('within')).extend(400_000)).release({ keepFor: 60_000 });
      expect(warnings).to.eql([]);

      await (await acquire('beyond')).release({ keepFor: 90_000 });
      expect(warnings).to.have.length(count === 1 ? 0 : 1);
    }

    expectWording(warnings).to.include('90000 ms').and.include('options.restart_guard (60000 ms)');
  });

  it('cover a hand-over that can outlast the restart guard', async () => {
    const lock = await open({ node_timeout: 30_000 });
    (await lock.acquireLease(null, 'within', 60_000)).handOver();
    expect(warnings).to.eql([]);

    (await lock.acquireLease(null, 'beyond', 300_000)).handOver();
    expect(warnings.join()).to.include('options.restart_guard (60000 ms)');
  });

  it('are not logged for the short maxHold with which a test loses a memory lock', async () => {
    const lock = await open({}, ['memory://ttl-warnings']);
    await lock.mutex('key', { maxHold: 900, timeout: 60_000 }).acquire();

    expect(warnings.filter((warning) => !warning.includes('memory://'))).to.eql([]);
  });
});

import { expect } from 'chai';
import { spy } from 'sinon';
import type { RedisLock } from '../../../lib';
import type { SimulatedServer } from '../../simulation/server/SimulatedServer';
import { hasKey, useVirtualMasters } from '../../support/virtualMasters';

const TRUSTED_MS = 30_000;
const TTL_MS = 10 * TRUSTED_MS;

describe('A single master that begins to evict keys', () => {
  const masters = useVirtualMasters();
  let server: SimulatedServer;
  beforeEach(() => void (server = masters.at(0)));

  const open = (options = {}): Promise<RedisLock> => masters.open({ logger: { warn() {}, error() {} }, ...options }, 1);
  const attempt = (lock: RedisLock, key: string): Promise<unknown> =>
    masters.run(lock.tryAcquireLock(null, key, TTL_MS).catch((error: Error) => error.message));

  it('is asked for its policy once in 30 s, and only by a process that uses it', async () => {
    const lock = await open();
    const receive = spy(server, 'receive');
    const countReadings = (): number => receive.args.filter(([, text]) => text.includes('\nmemory\r')).length;
    await attempt(lock, 'a');
    await masters.advance(3 * TRUSTED_MS);
    expect(countReadings()).to.equal(0);

    await attempt(lock, 'b');
    await attempt(lock, 'c');
    expect(countReadings()).to.equal(1);
  });

  it('grants no lock to the call that notices it, nor to later ones, but extends and releases held locks', async () => {
    const lock = await open();
    const lease = await masters.run(lock.acquireLease(null, 'held', TTL_MS));
    server.evictionPolicy = 'allkeys-lru';
    await masters.advance(TRUSTED_MS);

    expect(await attempt(lock, 'first')).to.include('allkeys-lru');
    expect(await attempt(lock, 'second')).to.include('allkeys-lru');
    await masters.run(lease.extend(TTL_MS));
    expect(lock.isReady()).to.equal(false);
    expect((await masters.run(lease.release())).kind).to.equal('released');
    await masters.advanceUntil(() => !hasKey(server, 'first'));
    expect(hasKey(server, 'second')).to.equal(false);
  });

  it('is used again within seconds after its policy has been restored, although no call arrives', async () => {
    const lock = await open();
    server.evictionPolicy = 'allkeys-lru';
    await masters.advance(TRUSTED_MS);
    await attempt(lock, 'first');
    await masters.advance(TRUSTED_MS);
    server.evictionPolicy = 'noeviction';

    await masters.advanceUntil(() => lock.isReady(), 7_000);
    expect(await attempt(lock, 'second')).to.equal(true);
  });

  it('keeps granting locks with allow_eviction', async () => {
    const lock = await open({ allow_eviction: true });
    server.evictionPolicy = 'allkeys-lru';
    await masters.advance(TRUSTED_MS);

    expect([await attempt(lock, 'first'), await attempt(lock, 'second')]).to.eql([true, true]);
  });
});

import { expect } from 'chai';
import type { Lease, RedisLock } from '../../../lib';
import { addressesOf, collectWarnings, GENEROUS_TIMEOUTS, useLocks, useMasters } from '../../support/locks';
import { blockEventLoop } from '../../support/block';
import { until } from '../../support/until';

const TTL_MS = 2_000;

describe('The error and the warning of a lost lease', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const warnings: string[] = [];
  const open = (options: object = GENEROUS_TIMEOUTS): Promise<RedisLock> => {
    warnings.length = 0;
    return locks.open({ connections: addressesOf(masters), options }, collectWarnings(warnings));
  };
  const acquire = (lock: RedisLock, options: object = {}): Promise<Lease> =>
    lock.mutex('key').acquire({ ttl: TTL_MS, autoRenew: true, ...options });

  async function expectCause({ signal }: Lease, cause: RegExp): Promise<void> {
    await until(() => signal.aborted, 'the lease is lost');
    expect((signal.reason as Error).message).to.match(cause);
    expect(warnings.at(-1)).to.match(cause);
  }

  it('name an outage', async () => {
    const lease = await acquire(await open());
    await masters[0]?.kill();
    await expectCause(lease, /renewals had failed/);
  });

  it('name a blocked event loop', async () => {
    const lease = await acquire(await open());
    blockEventLoop(TTL_MS + 200);
    await expectCause(lease, /event loop was blocked/);
  });

  it('name maxHold', async () => {
    await expectCause(await acquire(await open(), { maxHold: 1.5 * TTL_MS }), /maxHold of 3000 ms/);
  });

  it('name a forced release', async () => {
    const lock = await open();
    const lease = await acquire(lock);
    await lock.forceRelease('key');
    await expectCause(lease, /forceRelease/);
  });

  it('name a missing renewal', async () => {
    await expectCause(await acquire(await open(), { autoRenew: false }), /was not renewed/);
  });

  it('name close as the end of the renewals', async () => {
    const lock = await open(GENEROUS_TIMEOUTS);
    const lease = await acquire(lock);
    await lock.close(null);
    await expectCause(lease, /close\(\)/);
  });
});

import { expect } from 'chai';
import { until } from '../../support/until';
import { addressesOf, DEFAULT_TTL_MS, existsOnNone, LONG, useLocks, useMasters, useProxies } from '../../support/locks';
import { acquireEverywhere, inBackground, NO_POLLING, promptly, untilWaiting } from '../../support/waiting';

describe('A caller for whom the lock is available', () => {
  const masters = useMasters(1);
  const proxies = useProxies(masters);
  const locks = useLocks(DEFAULT_TTL_MS);
  const open = locks.opener(masters);

  it('sends its own attempt, even if an earlier caller in its process found no free permit', async () => {
    const [here, there] = [await open(), await open()];
    const [own, others] = [here.semaphore('s', 6), there.semaphore('s', 6)];
    await own.acquire();
    const leases = await Promise.all(Array.from({ length: 5 }, () => others.acquire({ timeout: LONG })));
    expect(await own.tryAcquire()).to.equal(null);
    await Promise.all(leases.map((lease) => lease.release()));

    expect(await Promise.all([own.tryAcquire(), own.tryAcquire(), own.tryAcquire()])).not.to.include(null);
  });

  it('gets a read lock while others wait for a semaphore with the same name', async () => {
    const [holder, waiter, reader] = [await open(), await open(), await open()];
    await holder.semaphore('key', 1).acquire();
    void inBackground(waiter.semaphore('key', 1).acquire({ timeout: LONG }));
    await untilWaiting(masters, 'key');

    expect(await reader.readWriteLock('key').read.tryAcquire()).not.to.equal(null);
  });

  it('overtakes a waiter that has frozen just after its last attempt', async () => {
    const [holder, second] = [await open(), await open(NO_POLLING)];
    const first = await locks.open({ connections: addressesOf(proxies) });
    await acquireEverywhere(holder, masters);
    // A multi-key waiter polls, so its keepalive is fresh when it freezes.
    const frozen = inBackground(first.acquireLease(null, ['key', 'other'], LONG, { timeout: LONG }));
    await untilWaiting(masters, 'key');
    const served = inBackground(second.acquireLock('123', 'key', LONG, LONG));
    await untilWaiting(masters, 'key', 2);
    for (const proxy of proxies) proxy.hold();
    await holder.releaseLock('123', 'key');
    await promptly(served, 'the second waiter has the lock');

    for (const proxy of proxies) proxy.pass();
    await second.releaseLock('123', 'key');
    await (await frozen).release();
    await until(() => existsOnNone(masters, 'key'), 'the key is free');
  });
});

import { expect } from 'chai';
import { MessageDropProxy } from '../../support/MessageDropProxy';
import type { RedisLock } from '../../../lib';
import { addressesOf, existsOnAll, LONG, useLocks, useMasters, useProxies } from '../../support/locks';
import { until } from '../../support/until';
import { acquireEverywhere, inBackground, NO_POLLING, promptly, untilWaiting } from '../../support/waiting';

describe('A waiter', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  let proxies: readonly MessageDropProxy[] = [];

  beforeEach(async () => {
    proxies = await Promise.all(masters.map((master) => MessageDropProxy.start(master)));
  });
  afterEach(async () => {
    await Promise.all(proxies.map((proxy) => proxy.close()));
  });

  const endpoints = (missed: number): readonly { readonly host: string; readonly port: number }[] => {
    const ports = [...proxies.slice(0, missed), ...masters.slice(missed)];
    return ports.map(({ host, port }) => ({ host, port }));
  };

  it('that receives no notification acquires the lock on its next retry', async () => {
    const holder = await locks.open({ connections: addressesOf(masters) });
    const waiter = await locks.open({ connections: endpoints(3), options: { retry_timeout: 300, node_timeout: LONG } });
    await acquireEverywhere(holder, masters);
    const acquired = inBackground(waiter.acquireLock('123', 'key', LONG, LONG));
    await untilWaiting(masters, 'key');
    await holder.releaseLock('123', 'key');
    await promptly(acquired, 'the waiter gets the lock by polling');

    await until(() => proxies.every(({ dropped }) => dropped === 1), 'each master has sent its notification');
  });

  for (const missed of [1, 2]) {
    it(`that misses the notification from ${missed} of three masters is woken by the rest`, async () => {
      const holder = await locks.open({ connections: addressesOf(masters) });
      const waiter: RedisLock = await locks.open({
        connections: endpoints(missed),
        options: { ...NO_POLLING, node_timeout: LONG },
      });
      await acquireEverywhere(holder, masters);
      const acquired = inBackground(waiter.acquireLock('123', 'key', LONG, LONG));
      await untilWaiting(masters, 'key');
      await holder.releaseLock('123', 'key');
      await promptly(acquired, 'the waiter is notified');

      // The waiter may have got the lock before the dropped notifications were sent.
      const dropping = (): readonly MessageDropProxy[] => proxies.filter(({ dropped }) => dropped > 0);
      await until(() => dropping().length === missed, 'the remaining notifications have been dropped');
    });
  }
});

describe('A notification that arrives after its waiter has got the lock', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const proxies = useProxies(masters);

  it('causes no further command on the masters', async () => {
    const holder = await locks.open({ connections: addressesOf(masters) });
    const options = { ...NO_POLLING, node_timeout: LONG };
    const waiter = await locks.open({ connections: addressesOf(proxies), options });
    await acquireEverywhere(holder, masters);
    const acquired = inBackground(waiter.acquireLock('123', 'key', LONG, LONG));
    await untilWaiting(masters, 'key');
    proxies[0]?.hold('down');
    await holder.releaseLock('123', 'key');
    await promptly(acquired, 'the waiter is notified');
    await masters[1]?.command('CONFIG', 'RESETSTAT');
    proxies[0]?.pass();

    // After the first acquire, the waiter has read the notification. The second acquire runs after any command that it
    // caused.
    for (const key of ['first', 'second']) {
      await waiter.acquireLock('123', key, LONG);
      await until(() => existsOnAll(masters, key), 'every master has the lock');
    }
    // GETRANGE reveals an attempt to leave the wait queue, because the other scripts here do not call it.
    expect(await masters[1]?.command('INFO', 'commandstats')).not.to.include('cmdstat_getrange');
  });
});

import { expect } from 'chai';
import { permitKey } from '../../../lib/protocol/lockKinds';
import { useLocks, useMasters, useProxies } from '../../support/locks';
import { until } from '../../support/until';

const TTL_MS = 60_000;
const WAIT_MS = 2_000;
const RETRY_MS = 500;

describe('A full semaphore whose two permits are each missing on a different master', () => {
  const masters = useMasters(3);
  const proxies = useProxies(masters);
  const locks = useLocks();
  const open = locks.opener(proxies, { retry_timeout: RETRY_MS, retry_jitter: 0 });

  it('does not make a waiter ask for the two permits in a busy loop', async () => {
    const [holder, waiter] = [await open(), await open()];
    for (let count = 0; count < 2; count += 1) {
      await holder.acquireLease(null, 'reports', TTL_MS, { places: 2, autoRenew: false, timeout: TTL_MS });
    }
    const keys = [permitKey('reports', 1), permitKey('reports', 2)] as const;
    for (const master of masters) {
      await until(async () => (await master.command('EXISTS', ...keys)) === 2, 'the master has both permits');
    }
    // A holder that won its permit by two votes out of three leaves such a gap until its first renewal.
    await masters[1]?.command('DEL', keys[0]);
    await masters[2]?.command('DEL', keys[1]);
    // The master that has both permits replies last, so that each round sees the votes of the two others.
    proxies[0]?.delay(3);
    await masters[0]?.command('CONFIG', 'RESETSTAT');

    const call = waiter.acquireLease(null, 'reports', TTL_MS, { places: 2, timeout: WAIT_MS });
    const outcome = await call.catch((error: { code: unknown }) => error.code);
    const stats = String(await masters[0]?.command('INFO', 'commandstats'));
    const scriptCalls = Number(/cmdstat_evalsha:calls=(\d+)/.exec(stats)?.[1]);

    expect(outcome).to.equal('LOCK_TIMEOUT');
    // An attempt asks for each permit once and rolls it back, which makes four calls. The rest is a margin for the
    // first and last attempts, and for keepalives.
    expect(scriptCalls).to.be.within(1, 12 * (WAIT_MS / RETRY_MS));
  });
});

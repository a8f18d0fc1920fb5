import { expect } from 'chai';
import { setForeignLock, useLocks, useMasters } from '../../support/locks';
import { keysOn } from '../../support/waiting';
import { until } from '../../support/until';

const TTL_MS = 30_000;
/** Longer than the test runs. */
const LONG_MS = 120_000;
const SHARED = { shared: true, timeout: LONG_MS } as const;

describe('A waiting writer', () => {
  const masters = useMasters(3);
  const locks = useLocks(TTL_MS);
  const open = locks.opener(masters);

  /**
   * Starts a writer that waits without retrying. Returns a function that aborts it, and the key of its waiter
   * keepalive.
   */
  async function waitingWriter(): Promise<{ readonly giveUp: () => Promise<void>; readonly keepaliveKey: string }> {
    const stop = new AbortController();
    const options = { timeout: LONG_MS, signal: stop.signal };
    const writer = await open({ retry_timeout: LONG_MS });
    const writing = writer.acquireLease(null, 'prices', TTL_MS, options).catch((error: unknown) => error);
    const keepalives = (): Promise<readonly string[]> => keysOn(masters, 'redlock:waiting:prices *');
    await until(async () => (await keepalives()).length === masters.length, 'each master has the keepalive');
    const giveUp = async (): Promise<void> => {
      stop.abort(new RangeError('enough'));
      expect(await writing).to.be.instanceOf(RangeError);
    };
    return { giveUp, keepaliveKey: (await keepalives())[0] ?? '' };
  }

  it('has priority over new readers, even if the key has become free', async () => {
    await Promise.all(masters.map((master) => setForeignLock(master, 'prices')));
    const [reader, { giveUp }] = await Promise.all([open(), waitingWriter()]);
    await Promise.all(masters.map((master) => master.command('DEL', 'prices')));
    expect(await reader.tryAcquireLease(null, 'prices', TTL_MS, { shared: true })).to.equal(null);
    await giveUp();
  });

  it('is skipped once its keepalive has expired', async () => {
    const [reader, late] = await Promise.all([open(), open()]);
    await reader.acquireLease(null, 'prices', TTL_MS, SHARED);
    const { giveUp, keepaliveKey } = await waitingWriter();
    expect(await late.tryAcquireLease(null, 'prices', TTL_MS, { shared: true })).to.equal(null);
    await Promise.all(masters.map((master) => master.command('DEL', keepaliveKey)));
    expect(await late.tryAcquireLease(null, 'prices', TTL_MS, { shared: true })).not.to.equal(null);
    await giveUp();
  });
});

import { expect } from 'chai';
import { Redis } from 'ioredis';
import { Redlock } from '../../../lib';
import { addressesOf, GENEROUS_TIMEOUTS, LONG, useMasters } from '../../support/locks';

describe("A loop that relies on the pauses of redlock's retries lets the event loop run", () => {
  const masters = useMasters(1);
  let redlock: Redlock;
  beforeEach(async () => {
    const clients = addressesOf(masters).map((address) => new Redis(address));
    redlock = new Redlock(clients, { retryCount: 3, options: { ...GENEROUS_TIMEOUTS, logger: { warn(): void {} } } });
    await (await redlock.acquire(['first'], LONG)).release();
  });

  /** Repeats a call that fails until a timer has fired, and returns how often that was. */
  async function countFailures(resource: string): Promise<number> {
    const hasFired = AbortSignal.timeout(50);
    let count = 0;
    while (!hasFired.aborted && count < 100_000) await redlock.acquire([resource], LONG).catch(() => (count += 1));
    return count;
  }

  it('on closed clients, and does not spin', async () => {
    await redlock.quit();

    expect(await countFailures('key')).to.be.within(1, 2);
  });

  it('with releases on closed clients, which must not each delay a shutdown', async () => {
    const lock = await redlock.acquire(['key'], LONG);
    await redlock.quit();
    const hasFired = AbortSignal.timeout(300);
    let count = 0;
    while (!hasFired.aborted && count < 1_000_000) await redlock.release(lock).catch(() => (count += 1));

    expect(count).to.be.within(5, 999_999);
  });

  it('with a key that only this library refuses', async () => {
    const count = await countFailures('').finally(() => redlock.quit());

    expect(count).to.be.within(1, 99_999);
  });
});

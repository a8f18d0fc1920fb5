/** An operator reads the timeouts of a crowded semaphore to find the host that keeps most of its permits. */
import { expect } from 'chai';
import { isLockError, type RedisLock } from '../../../lib';
import { Random } from '../../support/Random';
import { SEED } from '../../support/seed';
import { sleep } from '../../support/sleep';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

const PERMITS = 20;
const HOARDED = 14;

describe('The timeouts of a semaphore whose few remaining permits keep changing hands', () => {
  const masters = useVirtualMasters();

  it('name the host that hoards the others', async () => {
    const importer = (await masters.open({ owner: 'importer' }, 1)).semaphore('partner', PERMITS, { ttl: GUARD_MS });
    for (let count = 0; count < HOARDED; count++) await masters.run(importer.acquire());
    const hosts: RedisLock[] = [];
    while (hosts.length < 4) hosts.push(await masters.open({ owner: `web-${hosts.length}` }, 1));

    const random = new Random(SEED);
    const messages: string[] = [];
    async function call(host: RedisLock, atMs: number, workMs: number): Promise<void> {
      await sleep(atMs);
      try {
        await host.semaphore('partner', PERMITS, { ttl: GUARD_MS, timeout: 200 }).withLock(() => sleep(workMs));
      } catch (error) {
        if (!isLockError(error, 'LOCK_TIMEOUT')) throw error;
        messages.push(error.message);
      }
    }
    const calls = Array.from({ length: 400 }, (_, index) =>
      call(random.pick(hosts), 4 * index, random.integer(15, 45)),
    );
    await masters.run(Promise.all(calls), GUARD_MS / 2);

    // A call that asked for a permit of another host names that host, and one that never asked a master names nobody.
    const answered = messages.filter((message) => !message.includes(': 0 attempts'));
    const naming = answered.filter((message) => message.includes('importer'));
    expect(answered.length, 'timeouts').to.be.above(30);
    expect(naming.length / answered.length).to.be.above(0.3);
  });
});

/** The limits of a full semaphore that docs/locks.md and the known issues describe, and their remedies. */
import { expect } from 'chai';
import { permitKey } from '../../../lib/protocol/lockKinds';
import { codeOf } from '../../support/codeOf';
import { sleep } from '../../support/sleep';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

const PERMITS = 3;

describe('A full semaphore', () => {
  const masters = useVirtualMasters();

  it('lets holders that all nest wait for each other until a timeout, even with `within`', async () => {
    const pool = (await masters.open()).semaphore('pool', PERMITS, { ttl: GUARD_MS, timeout: 1_000 });
    let nestedCount = 0;
    const agents = Array.from({ length: PERMITS }, () =>
      codeOf(pool.withLock((within) => sleep(300).then(() => pool.withLock(() => void nestedCount++, { within })))),
    );

    await masters.advance(1_200);
    expect(nestedCount).to.equal(0);
    expect(await masters.run(Promise.all(agents)))
      .to.include('LOCK_TIMEOUT')
      .and.not.include('DEADLOCK');
  });

  it('ends a wait at its timeout, although masters keep suggesting permits that they lack', async () => {
    const [holder, waiter] = [await masters.open(), await masters.open()];
    const pool = holder.semaphore('pool', PERMITS, { ttl: GUARD_MS, autoRenew: true });
    for (let count = 0; count < PERMITS; count++) await masters.run(pool.acquire());
    await masters.advance(100);
    for (const [index, server] of masters.all.entries()) server.keyspace.delete(permitKey('pool', index + 1));

    const waiting = waiter.semaphore('pool', PERMITS, { ttl: GUARD_MS }).acquire({ timeout: 300 });
    expect(await masters.run(codeOf(waiting), 600)).to.equal('LOCK_TIMEOUT');
  });
});

import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../../lib';
import { thrownBy } from '../../../support/locks';
import { isReady } from '../../../support/readiness';
import { GUARD_MS, useVirtualMasters } from '../../../support/virtualMasters';

const NODE_TIMEOUT_MS = 200;

/** This is below the default, so that waiting for the default is noticed. */
const CONNECT_TIMEOUT_MS = 1_500;

describe('Opening a lock while masters hang', () => {
  const masters = useVirtualMasters();
  const create = (connectTimeoutMs: number, nodeTimeoutMs = NODE_TIMEOUT_MS): RedisLock =>
    masters.create({ node_timeout: nodeTimeoutMs, connect_timeout: connectTimeoutMs, restart_guard: 0 });

  it('waits for one node_timeout if they are a minority, and uses them once they are back', async () => {
    masters.at(0).hang(1_000);
    const lock = create(GUARD_MS);
    const startedMs = performance.now();
    await masters.run(lock.open('123'));

    expect(performance.now() - startedMs).to.be.within(NODE_TIMEOUT_MS, 1.5 * NODE_TIMEOUT_MS);
    expect(await masters.run(lock.tryAcquireLock('123', 'key', GUARD_MS))).to.equal(true);
    await masters.advanceUntil(() => isReady(lock));
  });

  // A hung master times out by itself. This one answers each step in time, so only the limit of `open` ends the wait.
  it('waits for one node_timeout after the quorum if the last master is slow', async () => {
    masters.at(0).slowness.begin(0.8 * NODE_TIMEOUT_MS, GUARD_MS);
    const lock = create(GUARD_MS);
    const startedMs = performance.now();
    await masters.run(lock.open('123'));

    expect(performance.now() - startedMs).to.be.within(NODE_TIMEOUT_MS, 2 * NODE_TIMEOUT_MS);
  });

  it('does not wait beyond connect_timeout for a longer node_timeout', async () => {
    for (const server of masters.all.slice(1)) server.hang(GUARD_MS);
    const startedMs = performance.now();
    await masters.run(thrownBy(create(CONNECT_TIMEOUT_MS, GUARD_MS / 5).open('123'), ConnectionException, 'NO_QUORUM'));

    expect(performance.now() - startedMs).to.be.within(CONNECT_TIMEOUT_MS, CONNECT_TIMEOUT_MS + 50);
  });

  it('throws NO_QUORUM after connect_timeout, with each master and its error', async () => {
    masters.at(0).crash();
    masters.at(1).hang(GUARD_MS);
    const startedMs = performance.now();
    const thrown = await masters.run(
      thrownBy(create(CONNECT_TIMEOUT_MS).open('123'), ConnectionException, 'NO_QUORUM'),
    );

    expect(performance.now() - startedMs).to.be.within(CONNECT_TIMEOUT_MS, CONNECT_TIMEOUT_MS + 50);
    for (const text of [thrown.message, thrown.details.getAsString('masters')]) {
      expect(text).to.match(/m0:6379: unreachable \([^)]*ECONNREFUSED/);
      expect(text).to.match(/m1:6379: timeout \([^)]*200 ms/);
      expect(text).to.include('m2:6379: ready');
    }
    expect(thrown.message).to.match(/: 1 \D+ 3 \D+ 2\./);
  });
});

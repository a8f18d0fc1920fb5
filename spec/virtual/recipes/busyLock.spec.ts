import { expect } from 'chai';
import { oncePer, type RedisLock } from '../../../lib';
import { OUTAGE_RETRY_MS } from '../../../lib/recipes/RunMarker';
import type { SimulatedServer } from '../../simulation/server/SimulatedServer';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

/** A job that is in doubt about a refusal pauses for longer than this before it tries again. */
const AT_ONCE_MS = 0.4 * OUTAGE_RETRY_MS;

function hold({ keyspace }: SimulatedServer, holder = 'theirs'): void {
  keyspace.set('job', holder, Date.now() + GUARD_MS);
}

describe('A job whose lock is busy', () => {
  const masters = useVirtualMasters();
  const start = (lock: RedisLock, periodMs = GUARD_MS, retry = false): Promise<unknown> =>
    oncePer(lock.mutex('job', { ttl: GUARD_MS }), periodMs, () => 'ran', { retry });

  it('is skipped at once if readers hold the lock, although the masters then name no holder', async () => {
    const { read } = (await masters.open()).readWriteLock('job', { ttl: GUARD_MS });
    await masters.run(Promise.all([read.acquire(), read.acquire()]));

    expect(await masters.run(start(await masters.open()), AT_ONCE_MS)).to.equal(null);
  });

  it('is skipped at once on four masters, although the round ends before a quorum has named the holder', async () => {
    const servers = [...masters.all, masters.at(3)];
    const lock = await masters.open({}, servers.length);
    for (const server of servers) hold(server);
    for (const server of servers.slice(2)) masters.delayReplies(server, AT_ONCE_MS / 4);

    expect(await masters.run(start(lock), AT_ONCE_MS)).to.equal(null);
  });

  it('is skipped without an error if only a minority has data without an expiry under its key', async () => {
    const lock = await masters.open();
    const [first, ...others] = masters.all;
    first.keyspace.set('job', 'data');
    for (const server of others) {
      hold(server);
      masters.delayReplies(server, AT_ONCE_MS / 4);
    }

    expect(await masters.run(start(lock))).to.equal(null);
  });

  it('is skipped without an error if its period ends before a split vote is resolved', async () => {
    const lock = await masters.open();
    masters.all.forEach((server, index) => hold(server, `${index} is a contender`));
    const startedMs = Date.now();

    expect(await masters.run(start(lock, AT_ONCE_MS))).to.equal(null);
    expect(Date.now() - startedMs).to.be.at.least(0.9 * AT_ONCE_MS);
  });

  it('waits with retry until its period is over, and is then skipped', async () => {
    const periodMs = 1_000;
    const lock = await masters.open();
    for (const server of masters.all) hold(server);
    const startedMs = Date.now();

    expect(await masters.run(start(lock, periodMs, true), periodMs)).to.equal(null);
    expect(Date.now() - startedMs).to.be.at.least(0.9 * periodMs);
  });
});

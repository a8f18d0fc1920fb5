import { expect } from 'chai';
import { addressesOf, existsOnAll, useLocks, valuesOn } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { useSlowRecoveries } from '../../support/slowRecoveries';
import { until } from '../../support/until';

/** The lease is renewed after a third of this, which leaves room for a stall of a second or two. */
const TTL_MS = 3500;

describe('An auto-renewed lease during a rolling restart of all masters', function () {
  this.timeout(300_000);

  const locks = useLocks();
  useSlowRecoveries();
  let servers: readonly RedisServer[] = [];

  afterEach(async () => {
    await Promise.all(servers.map((server) => server.stop()));
  });

  it('stays valid when the masters persist their data and each recovers before the next restart', async () => {
    const args = ['--appendonly', 'yes', '--appendfsync', 'always'];
    servers = await Promise.all([0, 1, 2].map(() => RedisServer.start({ args })));
    const options = { node_timeout: 1000, retry_timeout: 10 };
    const [lock, other] = await Promise.all(
      [0, 1].map(() => locks.open({ connections: addressesOf(servers), options })),
    );
    if (!lock || !other) throw new Error('no locks');
    const lease = await lock.acquireLease('123', 'key', TTL_MS, { autoRenew: true });
    const { signal } = lease;
    await until(() => existsOnAll(servers, 'key'), 'every master has the lock');
    const tokens = await valuesOn(servers, 'key');
    for (const [index, server] of servers.entries()) {
      await server.restart();
      const master = () => lock.getStatus().masters[index];
      await until(() => master()?.state === 'recovering', 'the master is recovering');
      await until(async () => {
        expect(await other.tryAcquireLock('123', 'key', TTL_MS).catch(() => false)).to.equal(false);
        return master()?.state === 'ready';
      }, 'the master votes again');
      await until(async () => (await server.command('GET', 'key')) === tokens[index], 'the master has the lock');
    }

    expect({ isValid: lease.isValid(), isLost: signal.aborted }).to.eql({ isValid: true, isLost: false });
    expect(await valuesOn(servers, 'key')).to.eql(tokens);
    expect((await lease.release()).kind).to.equal('released');
  });
});

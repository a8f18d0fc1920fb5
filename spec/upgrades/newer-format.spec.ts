import { randomUUID } from 'node:crypto';
import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import { addressesOf, LONG, thrownBy, useLocks } from '../support/locks';
import { useSlowRecoveries } from '../support/slowRecoveries';
import { until } from '../support/until';
import { openSettled, serverAt, statesOf, useServers } from '../support/admission';

describe('A guard record written by a newer version of this library', function () {
  this.timeout(300_000);

  const locks = useLocks();
  useSlowRecoveries();
  const servers = useServers(3);

  it('is not overwritten, and NO_QUORUM explains why the masters cannot be used', async () => {
    await (await openSettled(locks, servers)).close(null);
    for (const server of servers)
      await server.command('HSET', 'redlock:guard', 'format', '3', 'memory', 'of another form');
    const records = (): Promise<unknown> =>
      Promise.all(servers.map((server) => server.command('HGETALL', 'redlock:guard')));
    const before = await records();
    const opening = locks.open({ connections: addressesOf(servers) });
    const { details } = await thrownBy(opening, ConnectionException, 'NO_QUORUM');

    expect(details.getAsString('masters')).to.include('newer-version');
    expect(await records()).to.deep.equal(before);
  });

  it('stops running processes from counting the votes of those masters', async () => {
    const lock = await openSettled(locks, servers, { restart_guard: 2_000 });
    for (const server of servers) await server.command('HSET', 'redlock:guard', 'format', '3');
    await until(() => !statesOf(lock).includes('ready'), 'no master votes');

    const { message } = await thrownBy(lock.tryAcquireLock('123', 'key', 1_000), ConnectionException, 'NO_QUORUM');
    expect(message).to.include('newer-version');
  });
});

describe('Application data on the same servers as the locks', function () {
  this.timeout(300_000);

  const locks = useLocks();
  useSlowRecoveries();
  const servers = useServers(3);

  it('is neither copied nor overwritten by a recovery, even if it starts like a lock token', async () => {
    const session = (): string => `${randomUUID()} user=17`;
    const lock = await openSettled(locks, servers);
    const [first, ...others] = servers;
    for (const server of others) {
      await server.command('SET', 'session:17', session(), 'PX', LONG);
      await server.command('SET', 'session:18', session(), 'PX', LONG);
    }
    await first?.restartEmpty();
    const written = session();
    await first?.command('SET', 'session:17', written, 'PX', LONG);
    await until(() => statesOf(lock)[0] === 'recovering', 'the loss is noticed');
    await until(() => statesOf(lock)[0] === 'ready', 'the master has recovered');

    expect(await serverAt(servers, 0).command('GET', 'session:17')).to.equal(written);
    expect(await serverAt(servers, 0).command('EXISTS', 'session:18')).to.equal(0);
  });
});

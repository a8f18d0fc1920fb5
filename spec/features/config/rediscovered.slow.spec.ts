import { expect } from 'chai';
import { ConfigParams, Descriptor, References, type RedisLock } from '../../../lib';
import { useLocks, useMasters } from '../../support/locks';
import type { Master } from '../../support/Master';
import { until } from '../../support/until';

/** Changes the user's password, and closes the user's connections. */
async function setPassword(master: Master, password: string, username = 'app'): Promise<void> {
  await master.command('ACL', 'SETUSER', username, 'reset', 'on', `>${password}`, '~*', '&*', '+@all');
  await master.command('CLIENT', 'KILL', 'USER', username);
}

describe('While a lock is open, discovery', () => {
  const locks = useLocks();
  const masters = useMasters(4);
  let discovered: {
    readonly masters: readonly Master[];
    readonly username: string;
    readonly password: string;
    readonly db: number;
  };
  let lock: RedisLock;

  /** Waits until every master that discovery returns is ready. */
  const untilFollowed = (): Promise<void> =>
    until(() => {
      const ready = lock.getStatus().masters.filter(({ state }) => state === 'ready');
      return discovered.masters.every(({ port }) => ready.some(({ address }) => address.endsWith(`:${port}`)));
    }, 'the instance uses the discovered masters');

  beforeEach(async () => {
    for (const master of masters) await setPassword(master, 'one');
    discovered = { masters: masters.slice(0, 3), username: 'app', password: 'one', db: 0 };
    const resolveAll = async (): Promise<readonly ConfigParams[]> =>
      discovered.masters.map(({ host, port }) =>
        ConfigParams.fromTuples(
          ...['host', host, 'port', port, 'db', discovered.db],
          ...['username', discovered.username, 'password', discovered.password],
        ),
      );
    const references = References.fromTuples(Descriptor.fromString('app:discovery:x:y:1.0'), { resolveAll });
    // A replacement votes only after the previous membership has expired, which takes one guard.
    // A hung master is replaced only after its node_timeout has expired.
    const options = { restart_guard: 2_000, node_timeout: 1_500 };
    lock = await locks.open({ connection: { discovery_key: 'masters' }, options }, references);
    await untilFollowed();
  });

  it('can supply new passwords for the same masters', async () => {
    discovered = { ...discovered, password: 'two' };
    for (const master of masters) await setPassword(master, 'two');
    await until(() => !lock.isReady(), 'the old password is rejected');

    await untilFollowed();
    expect(lock.isReady()).to.equal(true);
  });

  it('can supply a new user for the same masters', async () => {
    for (const master of masters) await setPassword(master, 'two', 'successor');
    for (const master of masters) await master.command('ACL', 'DELUSER', 'app');
    await until(() => !lock.isReady(), 'the old user is rejected');
    discovered = { ...discovered, username: 'successor', password: 'two' };

    await untilFollowed();
    expect(await masters[0]?.command('CLIENT', 'LIST')).to.include('user=successor');
  });

  it("is also queried if a master's address now leads to another service's server", async () => {
    discovered = { ...discovered, masters: masters.slice(1) };
    await setPassword(masters[0] as Master, 'of another service');

    await untilFollowed();
  });

  it('can supply another database for a master that has moved', async () => {
    const [first, , , fourth] = masters as unknown as readonly [Master, Master, Master, Master];
    discovered = { ...discovered, masters: masters.slice(1), db: 5 };
    await first.kill();
    await untilFollowed();

    await lock.acquireLock(null, 'moved', 10_000);
    // The other two masters still respond, so they keep their database.
    const used = await Promise.all(
      [...masters.slice(1, 3), fourth].map((master) => master.command('INFO', 'keyspace')),
    );
    expect(used.map((text) => /db5:/.test(String(text)))).to.deep.equal([false, false, true]);
  });

  it('replaces a hung master, even if that master responds again right afterwards', async () => {
    const [first, , , fourth] = masters as unknown as readonly [Master, Master, Master, Master];
    await first.pause();
    await until(
      () => lock.getStatus().masters.some(({ state }) => state === 'unavailable'),
      'the master is unavailable',
    );
    discovered = { ...discovered, masters: masters.slice(1) };
    const usesFourth = (): boolean =>
      lock.getStatus().masters.some(({ address }) => address.endsWith(`:${fourth.port}`));
    await until(usesFourth, 'the instance uses the new master');
    await first.resume();
    await untilFollowed();

    await lock.acquireLock(null, 'moved', 60_000);
    await until(async () => (await fourth.command('EXISTS', 'moved')) === 1, 'the new master has the lock');
    expect(await first.command('EXISTS', 'moved')).to.equal(0);
  });
});

import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { GENEROUS_TIMEOUTS, LONG, thrownBy, useLocks } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { SentinelServer } from '../../support/SentinelServer';
import { TcpProxy } from '../../support/TcpProxy';
import { PATIENT_MS, until } from '../../support/until';

const NAME = 'orders';

describe('Sentinels that are set up differently', () => {
  const locks = useLocks();
  const cleanups: (() => Promise<void>)[] = [];
  let master: RedisServer;

  before(async () => (master = await RedisServer.start()));
  afterEach(() => Promise.all(cleanups.splice(0).map((cleanup) => cleanup())));
  after(() => master.stop());

  async function startSentinel(name: string, port = master.port, lines: string[] = []): Promise<SentinelServer> {
    const sentinel = await SentinelServer.start([{ name, port, quorum: 2 }], lines);
    cleanups.push(() => sentinel.stop());
    return sentinel;
  }
  async function startProxy(port: number): Promise<TcpProxy> {
    const proxy = await TcpProxy.start(port);
    cleanups.push(() => proxy.close());
    return proxy;
  }
  const create = (sentinels: readonly { readonly port: number }[], settings = {}, options = {}): RedisLock =>
    locks.create({
      connection: { sentinels: sentinels.map(({ port }) => `127.0.0.1:${port}`), master_name: NAME, ...settings },
      options: { ...GENEROUS_TIMEOUTS, ...options },
    });

  it('lead to the master if only the slowest one monitors it', async () => {
    const [first, second, third] = await Promise.all([startSentinel('a'), startSentinel('b'), startSentinel(NAME)]);
    const slow = await startProxy(third.port);
    slow.delay(100);
    const lock = create([first, second, slow]);
    await lock.open();

    expect(lock.getStatus().masters[0]).to.include({ state: 'ready', lastError: null });
  });

  it('lead to the master if the only one that monitors it is down when open begins', async () => {
    const sentinels = await Promise.all([startSentinel('a'), startSentinel('b'), startSentinel(NAME)]);
    await sentinels[2].kill();
    const { message } = await thrownBy(
      create(sentinels, {}, { connect_timeout: 2_000 }).open(),
      ConnectionException,
      'NO_QUORUM',
    );
    expect(message).to.include('ECONNREFUSED').and.to.include('master_name').and.not.to.include('no Sentinel monitors');

    const lock = create(sentinels);
    await Promise.all([lock.open(), sleep(300).then(() => sentinels[2].start())]);
    expect(lock.isOpen()).to.equal(true);
  });

  it('keep a process at one of two addresses of the master, until that address is dead', async () => {
    const aliases = await Promise.all([startProxy(master.port), startProxy(master.port)]);
    const sentinels = await Promise.all(aliases.map(({ port }) => startSentinel(NAME, port)));
    const links = await Promise.all(sentinels.map(({ port }) => startProxy(port)));
    const preferOnly = (index: number): void => links.forEach((link, other) => link.delay(other === index ? 0 : 100));
    preferOnly(0);
    const lock = create(links);
    await lock.open();

    preferOnly(1);
    await sleep(2_500);
    expect(lock.getStatus().masters[0]).to.include({ state: 'ready', lastError: null });

    // Whichever address is in use, each is dead once while its Sentinel is the first to reply.
    for (const [index, alias] of aliases.entries()) {
      preferOnly(index);
      await alias.close();
      await until(() => lock.tryAcquireLock(null, `key-${index}`, LONG).catch(() => false), 'a lock is granted');
      await alias.accept();
    }
  });

  describe('because an operator points them at another address', () => {
    async function remove(sentinel: SentinelServer): Promise<void> {
      await sentinel.command('SENTINEL', 'REMOVE', NAME);
    }
    async function pointAt(sentinel: SentinelServer, { port }: { readonly port: number }): Promise<void> {
      await remove(sentinel);
      await sentinel.command('SENTINEL', 'MONITOR', NAME, '127.0.0.1', port, 2);
    }
    async function waitForRunId(sentinel: SentinelServer): Promise<void> {
      const hasRunId = async (): Promise<boolean> =>
        /runid,[0-9a-f]{40}/.test(String(await sentinel.command('SENTINEL', 'MASTER', NAME)));
      await until(hasRunId, 'the Sentinel has reached its master', PATIENT_MS);
    }
    async function startServer(): Promise<RedisServer> {
      const server = await RedisServer.start();
      cleanups.push(() => server.stop());
      return server;
    }

    /** Returns the ids of the lock's connections to the master. Those of the Sentinels have names. */
    async function lockConnections(): Promise<readonly string[]> {
      const clients = String(await master.command('CLIENT', 'LIST')).split('\n');
      const ofLock = clients.filter((client) => !/ name=sentinel-| cmd=client/.test(client));
      return ofLock.flatMap((client) => /^id=\d+/.exec(client) ?? []);
    }

    /** The first two Sentinels are the ones to move. The first replies last, so that a majority of replies is divided. */
    async function openOnThreeSentinels(
      listsRetired = false,
    ): Promise<readonly [RedisLock, SentinelServer, SentinelServer]> {
      // They must not learn of each other, or the process could bypass the slow link.
      const lines = ['user default on nopass ~* &* +@all -sentinel|sentinels'];
      const start = (): Promise<SentinelServer> => startSentinel(NAME, master.port, lines);
      const [first, second, third] = await Promise.all([start(), start(), start()]);
      await Promise.all([first, second, third].map(waitForRunId));
      const slow = await startProxy(first.port);
      slow.delay(100);
      // A retired Sentinel in the list must not raise the number of reports that make a majority.
      const retired = await startProxy(first.port);
      await retired.close();
      const lock = create([slow, second, third, ...(listsRetired ? [retired] : [])]);
      await lock.open();
      return [lock, first, second];
    }

    for (const listsRetired of [false, true]) {
      it(`take a running process to the server that most of them report${listsRetired ? ', beside a dead one' : ''}`, async () => {
        const [[lock, ...moved], successor] = await Promise.all([openOnThreeSentinels(listsRetired), startServer()]);
        for (const sentinel of moved) await pointAt(sentinel, successor);

        let count = 0;
        const locksOnSuccessor = async (): Promise<boolean> => {
          const key = `moved-${(count += 1)}`;
          await lock.tryAcquireLock(null, key, LONG).catch(() => false);
          return (await successor.command('EXISTS', key)) === 1;
        };
        await until(locksOnSuccessor, 'the process locks on the new master', PATIENT_MS);
      });
    }

    const halfMeasures: Readonly<Record<string, (first: SentinelServer, second: SentinelServer) => Promise<void>>> = {
      'most of them report another address of the same server': async (...moved) => {
        const alias = await startProxy(master.port);
        for (const sentinel of moved) await pointAt(sentinel, alias);
        await Promise.all(moved.map(waitForRunId));
      },
      'most of them report an address where nothing listens': async (...moved) => {
        const placeholder = await startProxy(master.port);
        await placeholder.close();
        for (const sentinel of moved) await pointAt(sentinel, placeholder);
      },
      'one reports another server, and one is between REMOVE and MONITOR': async (first, second) => {
        await remove(first);
        await pointAt(second, await startServer());
        await waitForRunId(second);
      },
    };
    for (const [situation, arrange] of Object.entries(halfMeasures)) {
      it(`leave a running process where it is if ${situation}`, async () => {
        const [lock, first, second] = await openOnThreeSentinels();
        const connections = await lockConnections();
        await arrange(first, second);
        // The process polls the Sentinels once a second.
        await sleep(2_500);

        expect(lock.getStatus().masters[0]).to.include({ state: 'ready', lastError: null });
        // A process that has moved is ready too, but has closed its connection to the previous address.
        expect(connections).not.to.be.empty;
        expect(await lockConnections()).to.include.members(connections);
      });
    }
  });

  for (const [what, settings] of [
    ['is missing', { password: 'secret' }],
    ['is wrong', { sentinel_password: 'other' }],
  ] as const) {
    it(`make open name sentinel_password if it ${what}`, async () => {
      const sentinel = await startSentinel(NAME, master.port, ['requirepass secret']);
      const { message } = await thrownBy(create([sentinel], settings).open(), ConnectionException, 'NO_QUORUM');

      expect(message).to.include('sentinel_password').and.not.to.include('add the password');
    });
  }
});

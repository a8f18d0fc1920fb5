/** Acquires or releases that follow each other in a batch, and reach a master as one script call. */
import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { restore, stub } from 'sinon';
import type { RedisLock } from '../../../lib';
import { GUARD_KEY } from '../../../lib/protocol/constants';
import { ACQUIRE_MUTEX } from '../../../lib/protocol/lockKinds';
import { RELEASE } from '../../../lib/protocol/release';
import { attempt, openSettled, serverAt, useServers } from '../../support/admission';
import { nextTick } from '../../support/fakeTimers';
import { existsOnAll, existsOnNone, useLocks } from '../../support/locks';
import { makeBusy } from '../../support/makeBusy';
import type { RedisServer } from '../../support/RedisServer';
import { RestrictedServer } from '../../support/RestrictedServer';
import { until } from '../../support/until';

const KEYS = ['key 1', 'key 2', 'key 3', 'key 4'];
const NAMES = new Map([
  [ACQUIRE_MUTEX.sha, 'acquire'],
  [RELEASE.sha, 'release'],
]);

describe('The calls of one batch', () => {
  const locks = useLocks();
  const servers = useServers(3);
  const requestName = new AsyncLocalStorage<string>();
  /** What ioredis is given for the first master: the script, its key or `group`, and the current `requestName`. */
  let commands: string[];
  afterEach(() => restore());

  const onAll = (...words: readonly string[]): Promise<unknown> =>
    Promise.all(servers.map((server) => server.command(...words)));
  const attemptAll = (lock: RedisLock, keys: readonly string[] = KEYS): Promise<unknown[]> =>
    Promise.all(keys.map((key) => attempt(lock, key)));

  async function openBusy(options: object = {}, masters: readonly { port: number }[] = servers): Promise<RedisLock> {
    const lock = await openSettled(locks, masters, { retries: 0, logger: { warn(): void {} }, ...options });
    await makeBusy(lock);
    commands = [];
    const sendCommand = stub(Redis.prototype, 'sendCommand').callsFake(function (this: Redis, command, stream) {
      const [sha, , key] = command.args.map(String);
      const words = [NAMES.get(sha ?? ''), key === GUARD_KEY ? 'group' : key, requestName.getStore()];
      if (words[0] && this.options.port === masters[0]?.port) commands.push(words.join(' ').trim());
      return sendCommand.wrappedMethod.call(this, command, stream);
    });
    return lock;
  }

  it('share one command, and each gets its own reply', async () => {
    const lock = await openBusy();
    await onAll('SET', 'key 2', 'of a plain client');

    expect(await attemptAll(lock)).to.eql([true, false, true, true]);
    expect(commands[0]).to.equal('acquire group');
    expect(commands.filter((command) => command.startsWith('acquire'))).to.have.length(1);
  });

  it('keep their order if acquires and releases alternate', async () => {
    const lock = await openBusy();
    const [first, second] = await Promise.all([lock.mutex('a').acquire(), lock.mutex('b').acquire()]);
    await until(() => existsOnAll(servers, 'b'), 'all masters have replied');
    commands = [];
    const calls = [attempt(lock, 'c'), attempt(lock, 'd'), first.release(), second.release(), attempt(lock, 'a')];

    expect((await Promise.all(calls)).at(-1)).to.equal(true);
    expect(commands).to.eql(['acquire group', 'release group', 'acquire a']);
  });

  it('are not overtaken by a script that takes no groups', async () => {
    const lock = await openBusy();
    const [isGranted, state] = await Promise.all([attempt(lock, 'a'), lock.inspect('a')]);

    expect([isGranted, state.isHeld]).to.eql([true, true]);
  });

  it('do not include a release of several keys', async () => {
    const lock = await openBusy();
    const leases = await Promise.all([lock.mutex(['a', 'b']).acquire(), lock.mutex(['c', 'd']).acquire()]);
    commands = [];
    await Promise.all(leases.map((lease) => lease.release()));

    expect(commands).to.eql(['release a', 'release c']);
    await until(() => existsOnNone(servers, 'd'), 'the keys are free');
  });

  it('share a command only if they have equally many arguments', async () => {
    const lock = await openBusy();
    const calls = ['a', 'b', 'c'].map((key) => lock.mutex(key, { fencing: key === 'c' }).tryAcquire());

    expect(await Promise.all(calls)).to.not.include(null);
    expect(commands).to.eql(['acquire group', 'acquire c']);
  });

  it('are traced in the async context of the first of them', async () => {
    const lock = await openBusy();
    await Promise.all([
      requestName.run('first', () => attempt(lock, 'a')),
      requestName.run('second', () => lock.mutex('b', { fencing: true }).tryAcquire()),
    ]);

    expect(commands).to.eql(['acquire a first', 'acquire b second']);
  });

  it("leave no async resource that Vitest's --detect-async-leaks would report", async () => {
    const lock = await openBusy();
    // The resources are kept, so that the garbage collector cannot destroy them by chance.
    const resources = new Map<number, object>();
    const destroyedIds = new Set<number>();
    const hook = createHook({
      init: (id, type, _trigger, resource) => void (type.startsWith('Redlock') && resources.set(id, resource)),
      destroy: (id) => void destroyedIds.add(id),
    }).enable();
    try {
      await Promise.all(KEYS.map((key) => lock.mutex(key).withLock(() => {})));
      await lock.close(null);
      // Node reports destroyed resources in a later turn.
      await nextTick();
    } finally {
      hook.disable();
    }

    expect(resources.size).to.be.above(0);
    expect([...resources.keys()].filter((id) => !destroyedIds.has(id))).to.eql([]);
  });

  it('are served beside one whose key is denied, and later ones still share a command', async () => {
    const lock = await openBusy();
    await onAll('ACL', 'SETUSER', 'default', 'resetkeys', '~redlock:*', '~key*', '~other*');
    const alone = await attempt(lock, 'denied');

    expect(alone).to.be.a('string');
    await makeBusy(lock, 'other key');
    commands = [];
    expect(await attemptAll(lock, ['key a', 'denied', 'key b'])).to.eql([true, alone, true]);
    expect(commands[0]).to.equal('acquire group');
  });

  it('need no further permission', async () => {
    await onAll('ACL', 'SETUSER', 'default', 'resetkeys', '~key*', '~other*', `~${GUARD_KEY}`, '~redlock:waiting:*');
    const lock = await openBusy();
    await onAll('ACL', 'LOG', 'RESET');

    expect(await attemptAll(lock)).to.eql(KEYS.map(() => true));
    expect(commands).to.eql(['acquire group']);
    expect(await onAll('ACL', 'LOG')).to.eql([[], [], []]);
  });

  it('declare their keys on a server without a run id, because it may forbid other writes', async () => {
    const standIn = await RestrictedServer.declaredKeys();
    try {
      const lock = await openBusy({}, [standIn, ...servers.slice(1)]);

      expect(await attemptAll(lock)).to.eql(KEYS.map(() => true));
      expect(commands).to.eql(KEYS.map((key) => `acquire ${key}`));
      await lock.close();
    } finally {
      await standIn.stop();
    }
  });

  it('are not granted by masters that have lost their data', async () => {
    const lock = await openBusy();
    await onAll('DEL', GUARD_KEY);

    expect(await attemptAll(lock)).to.not.include(true);
    expect(commands[0]).to.equal('acquire group');
  });

  it('are served by the other masters if one has become a replica, whose connection is dropped', async () => {
    const lock = await openBusy();
    await serverAt(servers, 0).command('REPLICAOF', '127.0.0.1', '0');

    expect(await attemptAll(lock)).to.eql(KEYS.map(() => true));
    await until(() => lock.getStatus().masters[0]?.state !== 'ready', 'the replica does not vote');
  });

  for (const [setup, options, masterCount] of [
    ['one master', {}, 1],
    ['no restart guard', { restart_guard: 0 }, 3],
    ['a hash tag in the key prefix', { key_prefix: '{locks}' }, 3],
  ] as const) {
    it(`declare their keys with ${setup}, because a proxy may route by them`, async () => {
      const lock = await openBusy(options, servers.slice(0, masterCount));

      expect(await attemptAll(lock)).to.eql(KEYS.map(() => true));
      expect(commands.join()).to.match(/^(acquire (\{locks\})?key \d,?){4}$/);
    });
  }
});

describe('The calls of one batch on three servers with hash slots', () => {
  const locks = useLocks();
  const servers = useServers(3, ['--cluster-enabled', 'yes']);

  it('declare their keys, so that a server can redirect or reject them', async () => {
    for (const server of servers) await server.command('CLUSTER', 'ADDSLOTS', ...Array(16_384).keys());
    const isUp = async (server: RedisServer): Promise<boolean> =>
      String(await server.command('CLUSTER', 'INFO')).includes('cluster_state:ok');
    for (const server of servers) await until(() => isUp(server), 'the cluster is up');
    const lock = await openSettled(locks, servers);
    await makeBusy(lock);
    await serverAt(servers, 0).command('CONFIG', 'RESETSTAT');
    await Promise.all(KEYS.map((key) => attempt(lock, key)));
    await until(() => existsOnAll(servers, 'key 4'), 'all masters have replied');
    const stats = String(await serverAt(servers, 0).command('INFO', 'commandstats'));

    expect(Number(/cmdstat_evalsha:calls=(\d+)/.exec(stats)?.[1])).to.be.at.least(KEYS.length);
  });
});

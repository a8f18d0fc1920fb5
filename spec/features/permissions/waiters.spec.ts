import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { ConflictException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { ACQUIRE_MUTEX, permitKey, semaphoreOf } from '../../../lib/protocol/lockKinds';
import { tokenFactory } from '../../../lib/protocol/token';
import { channelName } from '../../../lib/protocol/waitQueue';
import { closeAndRelease } from '../../support/closeAndRelease';
import {
  addressesOf,
  collectWarnings,
  existsOnNone,
  LONG,
  thrownBy,
  GENEROUS_TIMEOUTS,
  useLocks,
} from '../../support/locks';
import { acquireEverywhere, inBackground, channelsOn, NO_POLLING, promptly, untilWaiting } from '../../support/waiting';
import { RedisServer } from '../../support/RedisServer';
import { until } from '../../support/until';

const PASSWORD = 'no-messages';
const ALL = ['~*', '&*', '+@all'];
const LOCK_COMMANDS = ['+info', '+eval', '+evalsha', '+exists', '+get', '+set', '+del', '+type', '+pttl'];

describe('A waiter', () => {
  const locks = useLocks();
  let servers: readonly RedisServer[] = [];
  let warnings: string[] = [];

  before(async () => {
    servers = await Promise.all([0, 1, 2].map(() => RedisServer.start()));
  });
  beforeEach(() => {
    warnings = [];
  });
  afterEach(async () => {
    await Promise.all(servers.map((server) => server.command('ACL', 'DELUSER', 'app')));
    await Promise.all(servers.map((server) => server.command('FLUSHALL')));
  });
  after(async () => {
    await Promise.all(servers.map((server) => server.stop()));
  });

  const setAclRules = async (rules: readonly string[], targets = servers): Promise<void> => {
    const line = ['reset', 'on', `>${PASSWORD}`, ...rules];
    await Promise.all(targets.map((server) => server.command('ACL', 'SETUSER', 'app', ...line)));
  };
  const open = (options: object = { retry_timeout: 15 }): Promise<RedisLock> => {
    return locks.open(
      {
        connections: addressesOf(servers),
        credential: { username: 'app', password: PASSWORD },
        options: { ...GENEROUS_TIMEOUTS, ...options },
      },
      collectWarnings(warnings),
    );
  };
  /** Lets one instance wait for another's lock and acquire it, three times. */
  const passLockAround = async (): Promise<void> => {
    const [holder, waiter] = [await open(), await open()];
    for (let times = 0; times < 3; times += 1) {
      await holder.acquireLock('123', 'key', LONG, LONG);
      const acquired = inBackground(waiter.acquireLock('123', 'key', LONG, LONG));
      // Masters reply in order, so the waiter's first attempt has failed once this call returns.
      await waiter.acquireLock('123', 'another key', LONG);
      await waiter.releaseLock('123', 'another key');
      await holder.releaseLock('123', 'key');
      await promptly(acquired, 'the waiter gets the lock by polling');
      await waiter.releaseLock('123', 'key');
    }
  };

  for (const [title, rules] of [
    ['SUBSCRIBE', [...ALL, '-subscribe']],
    ['the channels', ['~*', 'resetchannels', '+@all']],
  ] as const) {
    it(`polls if it lacks the ACL permission for ${title}, with one warning for each master`, async () => {
      await setAclRules(rules);
      await passLockAround();

      const ports = warnings.map((text) => /:(\d+) .*SUBSCRIBE.*\+subscribe.*&redlock:free:\*.*notify/.exec(text)?.[1]);
      expect(ports.map(Number)).to.have.members(servers.map(({ port }) => port));
      expect((await Promise.all(servers.map(channelsOn))).flat()).to.eql([]);
    });
  }

  for (const [title, rules, options] of [
    ['all commands but those for pub/sub', ['~*', 'resetchannels', '+@all', '-@pubsub'], {}],
    [
      'only what a lock requires',
      ['~key', '~redlock:rights:*', 'resetchannels', ...LOCK_COMMANDS],
      { restart_guard: 0 },
    ],
  ] as const) {
    it(`is notified once a user with ${title} has the rules that the warning names`, async () => {
      await setAclRules(rules);
      const holding = await open(options);
      await acquireEverywhere(holding, servers);
      // A call subscribes only if it has time left after its first attempt, so this one waits until it is closed.
      const warned = await open(options);
      void inBackground(warned.acquireLock('123', 'key', LONG, LONG));
      await until(() => warnings.some((text) => text.includes('SUBSCRIBE')), 'a warning is logged');
      await warned.close();
      await closeAndRelease(holding);
      await until(() => existsOnNone(servers, 'key'), 'the key is free');

      const advised = warnings.find((text) => text.includes('SUBSCRIBE'))?.match(/(?<= )[+&~][\w|:*]+/g) ?? [];
      const hasAllKeys = rules[0] === '~*';
      await setAclRules([...rules, ...advised.filter((rule) => !(hasAllKeys && rule.startsWith('~')))]);

      const [holder, waiter] = [await open(options), await open({ ...options, ...NO_POLLING })];
      await acquireEverywhere(holder, servers);
      const acquired = inBackground(waiter.acquireLock('123', 'key', LONG, LONG));
      await untilWaiting(servers, 'key');
      await holder.releaseLock('123', 'key');
      await promptly(acquired, 'the waiter is notified');
    });
  }

  for (const command of ['publish', 'pubsub', 'zadd', 'zpopmin', 'zrange', 'zrem']) {
    it(`polls if it lacks the ACL permission for ${command.toUpperCase()}`, async () => {
      await setAclRules([...ALL, `-${command}`]);
      await passLockAround();
      const [holder, waiter] = [await open(), await open()];
      await holder.acquireLock('123', 'held', LONG);
      await thrownBy(waiter.acquireLock('123', 'held', LONG, 60), ConflictException, 'LOCK_TIMEOUT');
    });
  }

  for (const command of ['publish', 'zpopmin']) {
    it(`is told to poll if it lacks ${command.toUpperCase()}: immediately at the head of the queue, otherwise on its retry`, async () => {
      await setAclRules([...ALL, `-${command}`]);
      const client = new Redis({ port: servers[0]?.port ?? 0, username: 'app', password: PASSWORD, protocol: 3 });
      try {
        const [first, second] = ['a'.repeat(12), 'b'.repeat(12)];
        const newToken = tokenFactory('somebody');
        await client.set('key', newToken());
        await client.subscribe(channelName(first), channelName(second));
        const positionOf = async (waiter: string): Promise<unknown> => {
          const reply = await client.eval(
            ACQUIRE_MUTEX.source,
            1,
            'key',
            newToken(),
            LONG,
            '',
            waiter,
            0,
            LONG,
            '1',
            '',
          );
          return (reply as readonly unknown[])[2];
        };

        expect([await positionOf(first), await positionOf(second), await positionOf(second)]).to.deep.equal([
          -1, 1, -1,
        ]);
      } finally {
        client.disconnect();
      }
    });
  }

  it('is notified by the other masters if one does not allow SUBSCRIBE', async () => {
    await setAclRules(ALL);
    await setAclRules([...ALL, '-subscribe'], servers.slice(0, 1));
    const [holder, waiter] = [await open(), await open(NO_POLLING)];
    await acquireEverywhere(holder, servers);
    const acquired = inBackground(waiter.acquireLock('123', 'key', LONG, LONG));
    await untilWaiting(servers.slice(1), 'key');
    await until(() => warnings.length === 1, 'a warning is logged');
    await holder.releaseLock('123', 'key');

    await promptly(acquired, 'the waiter is notified');
  });

  it("without a timeout keeps waiting while a semaphore's permits change hands, even without GETRANGE", async () => {
    await setAclRules([...ALL, '-getrange']);
    const semaphore = (await open({ retry_timeout: 400 })).semaphore('key', 1);
    const onAll = (...command: string[]): Promise<unknown> =>
      Promise.all(servers.map((server) => server.command(...command)));
    const changeHolder = (): Promise<unknown> =>
      onAll('SET', permitKey('key', 1), tokenFactory('other')(semaphoreOf(1)), 'PX', `${LONG}`);
    await changeHolder();
    const acquired = inBackground(semaphore.acquire());
    // Keep changing the holder for twice as long as the retries alone would last.
    for (let iteration = 0; iteration < 24; iteration += 1) await pause(100).then(changeHolder);
    await onAll('DEL', permitKey('key', 1));

    expect((await (await acquired).release()).kind).to.equal('released');
  });
});

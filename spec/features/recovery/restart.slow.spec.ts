import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { addressesOf, GENEROUS_TIMEOUTS, setForeignLock, useLocks, useMasters } from '../../support/locks';
import type { Master } from '../../support/Master';
import { RedisServer } from '../../support/RedisServer';
import { useSlowRecoveries } from '../../support/slowRecoveries';
import { until } from '../../support/until';
import { Contender, type Attempts } from './fixtures/Contender';

const TTL_MS = 60_000;
const GUARD_MS = 60_000;

/** A way in which a master loses data. */
interface Loss {
  readonly title: string;
  readonly args: readonly string[];
  /** Runs on each master before the lock is acquired. */
  readonly prepare: (server: RedisServer) => Promise<unknown>;
  readonly cause: (server: RedisServer) => Promise<unknown>;
  /** Whether the loss closes the connections. If so, the holder verifies its lock as soon as the master is back. */
  readonly closesConnections: boolean;
}

const nothing = async (): Promise<void> => {};
const LOSSES: readonly Loss[] = [
  {
    title: 'restarted empty',
    args: [],
    prepare: nothing,
    cause: (server) => server.restartEmpty(),
    closesConnections: true,
  },
  {
    title: 'flushed',
    args: [],
    prepare: nothing,
    cause: (server) => server.command('FLUSHALL'),
    closesConnections: false,
  },
  {
    title: 'killed, and restarts with the last snapshot of the default `save`',
    args: ['--save', '3600', '1', '300', '100', '60', '10000'],
    prepare: (server) => server.command('SAVE'),
    cause: (server) => server.restart(),
    closesConnections: true,
  },
];

describe('A held lock, while each master in turn', function () {
  this.timeout(300_000);

  const locks = useLocks();
  useSlowRecoveries();
  let servers: readonly RedisServer[] = [];
  // The second process opens its locks only after the first master has lost its data.
  let processes: readonly Contender[] = [];

  before(async () => {
    processes = await Promise.all([Contender.start(), Contender.start()]);
  });
  afterEach(async () => {
    await Promise.all(processes.map((contender) => contender.close()));
    await Promise.all(servers.map((server) => server.stop()));
  });
  after(async () => {
    await Promise.all(processes.map((contender) => contender.kill()));
  });

  /**
   * Acquires the lock, makes each master lose its data in turn, and counts how often others are granted the lock.
   * @param count the number of attempts that each instance makes, both during and after each recovery
   */
  async function contend(loss: Loss, restartGuardMs: number, count: number): Promise<Attempts> {
    servers = await Promise.all([0, 1, 2].map(() => RedisServer.start({ args: loss.args })));
    const options = { ...GENEROUS_TIMEOUTS, restart_guard: restartGuardMs };
    const config = { connections: addressesOf(servers), options };
    const [holder, observer] = [await locks.open(config), await locks.open(config)];
    await processes[0]?.open(2, config);
    await Promise.all(servers.map(loss.prepare));
    expect(await holder.tryAcquireLock('123', 'key', TTL_MS)).to.equal(true);

    const insiders = [observer];
    const results: Attempts[] = [];
    const attempt = async (times: number): Promise<void> => {
      const inside = insiders.map((lock) => attemptWith(lock, times));
      const outside = processes.map((contender) => contender.attempt('key', TTL_MS, times));
      results.push(...(await Promise.all([...inside, ...outside])));
    };
    for (const [index, server] of servers.entries()) {
      await loss.cause(server);
      await until(async () => {
        // A flush is detected only by the next command, whereas a restart is detected on reconnecting.
        await attempt(1);
        return (await hasLoadedScripts(server)) && isBack(observer, index, restartGuardMs > 0);
      }, 'the data loss is known');
      insiders.push(await locks.open(config));
      if (index === 0) await processes[1]?.open(2, config);
      await attempt(count);
      await until(() => observer.getStatus().masters[index]?.state === 'ready', 'the master is ready');
      await attempt(count);
    }
    // Without the guard, another instance has the lock by now.
    const held = restartGuardMs === 0 && loss.closesConnections ? 0 : 1;
    await until(() => holder.getStatus().held === held, 'the holder knows whether it still has the lock');
    return {
      attempts: results.reduce((sum, { attempts }) => sum + attempts, 0),
      granted: results.reduce((sum, { granted }) => sum + granted, 0),
    };
  }

  for (const loss of LOSSES) {
    describe(`is ${loss.title}`, () => {
      it('is granted to nobody else', async () => {
        const { attempts, granted } = await contend(loss, GUARD_MS, 25);
        expect(granted).to.equal(0);
        expect(attempts).to.be.at.least(1000);
      });

      it('is granted a second time when the restart guard is off', async () => {
        // The first holder releases what is left of its lost lock, so the third data loss may free the lock once more.
        expect((await contend(loss, 0, 5)).granted).to.be.within(1, loss.closesConnections ? 2 : 1);
      });
    });
  }
});

describe('A lock that two of three masters have granted, without the restart guard', () => {
  const masters = useMasters(3);
  const open = useLocks().opener(masters, { ...GENEROUS_TIMEOUTS, restart_guard: 0 });

  it('is reported as lost when one of the two restarts empty', async () => {
    const [first, , last] = masters as readonly [Master, Master, Master];
    const lock = await open();
    await setForeignLock(last, 'key');
    const { signal } = await lock.acquireLease('123', 'key', TTL_MS);
    await first.restartEmpty();
    await until(() => signal.aborted, 'the holder is told');
    expect(signal.reason).to.include({ code: 'LOCK_LOST' });
  });
});

async function attemptWith(lock: RedisLock, attempts: number): Promise<Attempts> {
  let granted = 0;
  for (let count = 0; count < attempts; count++) {
    try {
      if (await lock.tryAcquireLock('123', 'key', TTL_MS)) granted += 1;
    } catch (error) {
      if ((error as { readonly code?: string }).code !== 'NO_QUORUM') throw error;
    }
  }
  return { attempts, granted };
}

/** Whether any instance has loaded its scripts since the server started. */
async function hasLoadedScripts(server: RedisServer): Promise<boolean> {
  return !String(await server.command('INFO', 'memory')).includes('number_of_cached_scripts:0');
}

/** Whether the instance has detected the data loss or, if the guard is off, sees the master as ready. */
function isBack(observer: RedisLock, index: number, isGuarded: boolean): boolean {
  return observer.getStatus().masters[index]?.state === (isGuarded ? 'recovering' : 'ready');
}

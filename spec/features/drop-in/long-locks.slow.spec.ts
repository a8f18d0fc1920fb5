import { expect } from 'chai';
import { Redis } from 'ioredis';
import { Redlock, RedlockLock } from '../../../lib';
import { useServers } from '../../support/admission';
import { existsOnAll, existsOnNone, GENEROUS_TIMEOUTS, LONG, valuesOn } from '../../support/locks';
import { sleep } from '../../support/sleep';
import { until } from '../../support/until';
import { rejectionOf } from '../../support/waiting';

const GUARD_MS = 3_000;

describe('A lock of the Redlock class that outlasts the restart guard', () => {
  const servers = useServers(3);
  let warnings: string[];

  /** Mocha runs the hook that stops the servers first, so the clients must quit within each test. */
  async function withHost(test: (redlock: Redlock) => Promise<void>): Promise<void> {
    warnings = [];
    const clients = servers.map(({ port }) => new Redis({ host: '127.0.0.1', port }).on('error', () => {}));
    const logger = { warn: (warning: string) => warnings.push(warning) };
    const redlock = new Redlock(clients, { options: { ...GENEROUS_TIMEOUTS, restart_guard: GUARD_MS, logger } });
    await test(redlock).finally(() => redlock.quit());
  }

  async function loseAllData(redlock: Redlock): Promise<void> {
    await Promise.all(servers.map((server) => server.restartEmpty()));
    // This is granted only after the quarantine.
    await redlock.acquire(['other'], GUARD_MS, { retryCount: -1 });
  }

  /** The holder checks its long locks with each heartbeat, and there are several of those in a guard. */
  const outlastHeartbeats = (): Promise<unknown> => sleep(2 * GUARD_MS);

  it('causes no warning, and is written back', () =>
    withHost(async (redlock) => {
      const lock = await (await redlock.acquire(['key'], LONG)).extend(2 * LONG);
      expect(warnings).to.deep.equal([]);
      await loseAllData(redlock);

      expect((await valuesOn(servers, 'key')).filter((value) => value === lock.value)).to.have.lengthOf.above(1);
    }));

  it('is neither reported as lost nor written back after a release by its value', () =>
    withHost(async (redlock) => {
      const { resources, value, expiration } = await redlock.acquire(['key'], LONG);
      await new RedlockLock(redlock, resources, value, [], expiration).release();
      await outlastHeartbeats();
      expect(warnings).to.deep.equal([]);
      await loseAllData(redlock);

      expect(await existsOnNone(servers, 'key')).to.equal(true);
    }));

  it('keeps its last copy if it turns out to be lost, because it may be a run marker', () =>
    withHost(async (redlock) => {
      const lock = await redlock.acquire(['key'], LONG);
      await until(() => existsOnAll(servers, 'key'), 'every master has the lock');
      await Promise.all(servers.slice(1).map((server) => server.command('DEL', 'key')));
      await outlastHeartbeats();

      expect(await valuesOn(servers, 'key')).to.deep.equal([lock.value, null, null]);
      await rejectionOf(lock.release());
      expect(warnings.join(), 'the report of the loss').to.include('already gone at its release');
    }));
});

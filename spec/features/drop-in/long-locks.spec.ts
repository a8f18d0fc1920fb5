import { expect } from 'chai';
import { Redis } from 'ioredis';
import { Redlock } from '../../../lib';
import { useServers } from '../../support/admission';
import { existsOnNone, GENEROUS_TIMEOUTS, LONG } from '../../support/locks';

const GUARD_MS = 3_000;

describe('A lock of the Redlock class that outlasts the restart guard', () => {
  const servers = useServers(3);
  let redlock: Redlock;
  let warnings: string[];
  const advice = (): readonly string[] => warnings.filter((warning) => warning.includes('Redlock.acquire()'));

  beforeEach(() => {
    warnings = [];
    const clients = servers.map(({ port }) => new Redis({ host: '127.0.0.1', port }).on('error', () => {}));
    const logger = { warn: (warning: string) => warnings.push(warning) };
    redlock = new Redlock(clients, { options: { ...GENEROUS_TIMEOUTS, restart_guard: GUARD_MS, logger } });
  });
  // Mocha runs the hook that stops the servers first, so the clients must quit within each test.
  const quit = (): Promise<void> => redlock.quit();

  it('causes a warning, also if it is extended to that length', async () => {
    const lock = await redlock.acquire(['key'], GUARD_MS);
    expect(advice()).to.deep.equal([]);
    await lock.extend(LONG).finally(quit);

    expect(advice()).to.have.lengthOf(1);
  });

  it('is not written back, because another host may have released it by its value', async () => {
    await redlock.acquire(['key'], LONG);
    expect(advice()).to.have.lengthOf(1);
    await Promise.all(servers.map((server) => server.restartEmpty()));
    // This is granted only after the quarantine.
    await redlock.acquire(['other'], GUARD_MS, { retryCount: -1 });
    await quit();

    expect(await existsOnNone(servers, 'key')).to.equal(true);
  });
});

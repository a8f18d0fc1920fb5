import { expect } from 'chai';
import { ConnectionException, InvalidStateException } from 'pip-services4-commons-node';
import { campaign, oncePer, type RedisLock, singleFlight } from '../../../lib';
import { urisOf, useCommand } from '../../support/command';
import {
  addressesOf,
  collectWarnings,
  existsOnAll,
  LONG,
  thrownBy,
  useLocks,
  useMasters,
  useProxies,
} from '../../support/locks';
import { untilReady } from '../../support/readiness';
import { PATIENT_MS, until } from '../../support/until';
import { inBackground } from '../../support/waiting';

const HOUR_MS = 3_600_000;
const MARKER = 'job redlock:once';

describe('A job that nobody else runs', () => {
  const locks = useLocks(HOUR_MS);
  const masters = useMasters(3);
  const proxies = useProxies(masters);
  const otherProxies = useProxies(masters);
  const start = useCommand(() => urisOf(masters));
  const onAll = (...command: readonly (string | number)[]): Promise<unknown> =>
    Promise.all(masters.map((master) => master.command(...command)));
  const rejectWrites = (isOn: boolean): Promise<unknown> =>
    onAll('CONFIG', 'SET', 'min-replicas-to-write', Number(isOn));

  let counts: Record<string, number>;
  let warnings: string[];
  const countOf = (name: string): number => counts[`redlock.${name}`] ?? 0;
  beforeEach(() => {
    counts = {};
    warnings = [];
  });
  afterEach(async () => {
    await Promise.all(masters.map((master) => master.resume()));
    await rejectWrites(false);
  });

  /** Opens a lock whose leftovers last longer than any test, and waits until all of its masters can vote. */
  async function open(servers: Parameters<typeof addressesOf>[0] = masters, more: object = {}): Promise<RedisLock> {
    const counters = { increment: (name: string, by: number) => (counts[name] = (counts[name] ?? 0) + by) };
    const options = { ttl: HOUR_MS, counters, ...more };
    const lock = await locks.open({ connections: addressesOf(servers), options }, collectWarnings(warnings));
    await untilReady(lock);
    return lock;
  }

  describe('while the masters reject writes', () => {
    it('does not take the lock that it could not release for another host, and counts no failure', async () => {
      const lock = await open(proxies);
      for (const proxy of proxies) proxy.hold('down');
      const result = inBackground(oncePer(lock.mutex('job'), HOUR_MS, () => 42));
      await until(() => existsOnAll(masters, 'job'), 'the masters have granted the lock');
      await rejectWrites(true);
      for (const proxy of proxies) proxy.release();
      // The first two attempts are for the lock and the marker. Each later one meets the leftover lock.
      await Promise.race([result, until(() => countOf('attempted') >= 5, 'the job has tried again three times')]);
      await rejectWrites(false);

      expect(await result).to.equal(42);
      expect(countOf('failed')).to.equal(0);
    });

    it('counts one failure if it gives up', async () => {
      const lock = await open();
      await rejectWrites(true);
      await thrownBy(
        oncePer(lock.mutex('job'), 3_000, () => 42),
        ConnectionException,
        'NO_QUORUM',
      );

      expect(countOf('failed')).to.equal(1);
    });

    it('throws CLOSED if close interrupts it, and NOT_OPENED if it is called later', async () => {
      const lock = await open();
      await rejectWrites(true);
      const run = (): Promise<unknown> => inBackground(oncePer(lock.mutex('job'), HOUR_MS, () => 42));
      const result = run();
      await until(() => countOf('attempted') > 0, 'the first attempt has failed');
      await lock.close();

      await thrownBy(result, InvalidStateException, 'CLOSED');
      await thrownBy(run(), InvalidStateException, 'NOT_OPENED');
      expect(countOf('failed')).to.equal(0);
    });

    it('counts no failure for a campaign or a flight that succeeds in the end', async () => {
      const lock = await open();
      const impatient = await open(masters, { outage_timeout: 0 });
      await rejectWrites(true);
      const stop = new AbortController();
      const led = inBackground(campaign(impatient.mutex('leader'), () => stop.abort(), stop.signal));
      await until(() => countOf('attempted') >= 2, 'the campaign has tried again');
      const value = inBackground(singleFlight(lock)('price', { get: () => null, compute: () => 42, timeout: LONG }));
      await until(() => !lock.isReady(), 'the first attempt of the flight has failed');
      await rejectWrites(false);

      expect(await Promise.all([led, value])).to.eql([undefined, 42]);
      expect(countOf('failed')).to.equal(0);
    });

    it('counts one failure for each call of a flight that fails', async () => {
      const flight = singleFlight(await open());
      await rejectWrites(true);
      const call = (): Promise<number> => flight('price', { get: () => null, compute: () => 42 });
      await Promise.all([call(), call()].map((result) => thrownBy(result, ConnectionException, 'NO_QUORUM')));

      expect(countOf('failed')).to.equal(2);
    });
  });

  it('runs once if one master hangs and two hosts split the other votes', async () => {
    const options = { node_timeout: 2_000 };
    const hosts = [await open(proxies, options), await open(otherProxies, options)];
    await masters[2]?.pause();
    const farLinks = [proxies[1], otherProxies[0]];
    for (const link of farLinks) link?.hold();
    const results = inBackground(Promise.all(hosts.map((lock) => oncePer(lock.mutex('job'), HOUR_MS, () => 42))));
    await until(() => existsOnAll(masters.slice(0, 2), 'job'), 'each host has won one master');
    for (const link of farLinks) link?.release();

    expect(await results).to.have.members([42, null]);
  });

  it('is run by the command if its first claim of the run marker finds no quorum', async () => {
    const lock = await open();
    const mutex = lock.mutex('job', { timeout: PATIENT_MS });
    const first = await mutex.acquire();
    const { ended } = start(['run', 'job', '--once-per', '1h', '--timeout', '1h', '--', 'echo', 'ran']);
    const isQueued = async (): Promise<boolean> => (await lock.inspect('job')).waiters.length === 1;
    await until(isQueued, 'the command is waiting', PATIENT_MS);
    await onAll('HSET', MARKER, 'field', 'value');
    await first.release();
    // The command is ahead in the queue, so it has tried to claim the run by the time that this callback starts.
    await mutex.withLock(() => onAll('DEL', MARKER));

    expect(await ended).to.include({ code: 0, output: 'ran\n' });
  });

  describe('under a key that holds a string without an expiry', () => {
    const KEY = 'report/flight';
    beforeEach(() => onAll('SET', KEY, 'the last report'));
    const causeOf = async (call: Promise<unknown>): Promise<unknown> =>
      (await thrownBy(call, ConnectionException, 'NO_QUORUM')).cause;

    for (const retry of [false, true]) {
      it(`fails with retry: ${retry}`, async () => {
        const call = oncePer((await open()).mutex(KEY), 1_000, () => 42, { retry });
        expect(await causeOf(call)).to.include({ kind: 'foreign-key' });
      });
    }

    it('runs if only a minority of the masters has the string, and is then skipped by other hosts', async () => {
      await Promise.all(masters.slice(1).map((master) => master.command('DEL', KEY)));
      const [first, second] = [await open(), await open()];
      const meanwhile = async (): Promise<unknown> => [await oncePer(second.mutex(KEY), HOUR_MS, () => 42)];

      expect(await oncePer(first.mutex(KEY), HOUR_MS, meanwhile)).to.eql([null]);
    });

    it('fails as a flight', async () => {
      const call = singleFlight(await open())('report', { get: () => null, compute: () => 42 });
      expect(await causeOf(call)).to.include({ kind: 'foreign-key' });
    });

    it('fails as a command with --skip', async () => {
      const { code, output, errors } = await start(['run', KEY, '--skip', '--', 'echo', 'ran']).ended;
      expect({ code, output }).to.eql({ code: 69, output: '' });
      expect(errors).to.not.equal('');
    });

    it('warns once as a campaign, which leads when the string is gone', async () => {
      const lock = await open();
      const stop = new AbortController();
      const led = inBackground(campaign(lock.mutex(KEY, { ttl: 30_000 }), () => stop.abort(), stop.signal));
      await until(() => countOf('attempted') >= 3, 'the campaign has tried three times');
      await onAll('DEL', KEY);
      await led;

      expect(warnings.filter((warning) => warning.includes(KEY))).to.have.lengthOf(1);
    });
  });
});

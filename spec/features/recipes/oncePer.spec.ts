import { expect } from 'chai';
import {
  BadRequestException,
  ConfigException,
  ConflictException,
  InvalidStateException,
} from 'pip-services4-commons-node';
import { oncePer, type Lease, type Locker } from '../../../lib';
import { remainingPeriodMs } from '../../../lib/recipes/RunMarker';
import { until } from '../../support/until';
import { addressesOf, existsOnAll, existsOnNone, thrownBy, useLocks, useMasters, valuesOn } from '../../support/locks';

const PERIOD_MS = 60_000;

describe('A job that runs once per period', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const host = (): Locker => locks.create({ connections: addressesOf(masters) }).mutex('job');

  it('runs on only one host, whether the others start it at the same time or later', async () => {
    const job = async (): Promise<number> => 42;
    const results = await Promise.all([host(), host(), host()].map((mutex) => oncePer(mutex, PERIOD_MS, job)));
    results.push(await oncePer(host(), PERIOD_MS, job));

    expect(results.filter((result) => result !== null)).to.deep.equal([42]);
  });

  it('rejects a job that is not a function, without using up the period', async () => {
    for (const work of [Promise.resolve(1), undefined]) {
      await thrownBy(oncePer(host(), PERIOD_MS, work as never), ConfigException, 'BAD_OPTION');
    }

    expect(await oncePer(host(), PERIOD_MS, () => 42)).to.equal(42);
  });

  it('rejects a key or a lock in place of the mutex', async () => {
    const job = (): number => 42;
    for (const mutex of ['job', null, locks.create({ connections: addressesOf(masters) })]) {
      await thrownBy(oncePer(mutex as never, PERIOD_MS, job), ConfigException, 'BAD_OPTION');
    }
  });

  it('suggests Number() only for a period that Number() can convert', async () => {
    const messageFor = async (period: string): Promise<string> => {
      const call = oncePer(host(), period as never, () => 42);
      return (await thrownBy(call, BadRequestException, 'BAD_TTL')).message;
    };

    expect(await messageFor('5000')).to.include('Number()');
    expect(await messageFor('5s'))
      .to.include('"5s"')
      .and.not.include('Number()');
  });

  it('counts as run when it throws, and its run marker lasts for the period', async () => {
    const error = new Error('application error');
    const failed = oncePer(host(), PERIOD_MS, async () => Promise.reject(error));

    expect(await failed.catch((thrown: unknown) => thrown)).to.equal(error);
    expect(await oncePer(host(), PERIOD_MS, async () => 42)).to.equal(null);
    const remainingMs = await Promise.all(masters.map((master) => master.command('PTTL', 'job redlock:once')));
    expect(Math.max(...remainingMs.map(Number))).to.be.within(PERIOD_MS / 2, 0.9 * PERIOD_MS);
  });

  it('runs again after its period', async () => {
    let runs = 0;
    const job = async (): Promise<number> => (runs += 1);
    const mutex = host();
    // On a busy machine, such a short period may end before the masters reply. The call then throws without running the
    // job, and `until` tries again.
    for (const count of [1, 2]) {
      await until(() => oncePer(mutex, 200, job).then(() => runs >= count), `the job has run ${count} times`);
    }

    expect(runs).to.equal(2);
  });

  it('passes on the errors of its callback, and rejects an invalid period', async () => {
    const mutex = host();
    await locks
      .create({ connections: addressesOf(masters) })
      .mutex('other')
      .acquire();
    const other = locks.create({ connections: addressesOf(masters) }).mutex('other', { timeout: 0 });

    await thrownBy(
      oncePer(mutex, PERIOD_MS, () => other.acquire()),
      ConflictException,
      'LOCK_TIMEOUT',
    );
    await thrownBy(
      oncePer(mutex, 1, async () => {}),
      BadRequestException,
      'BAD_TTL',
    );
  });

  it('blocks reruns for slightly less than the period, because the next timer may fire early', () => {
    expect(remainingPeriodMs(86_400_000, 0)).to.equal(86_280_000);
    expect(remainingPeriodMs(3_600_000, 0)).to.equal(3_564_000);
    expect(remainingPeriodMs(600_000, 0)).to.equal(590_000);
    expect(remainingPeriodMs(10_000, 0)).to.equal(9_000);
    expect([remainingPeriodMs(60_000, 54_000), remainingPeriodMs(0, 0)]).to.deep.equal([0, 0]);
  });

  /** Starts the job on a new host. The job runs until `end` is called, and fails if `end` gets an error. */
  const startJob = async (options: { retry?: boolean } = {}) => {
    const lock = locks.create({ connections: addressesOf(masters) });
    let end: (error?: Error) => void = () => {};
    const { promise: started, resolve: onStart } = Promise.withResolvers<void>();
    const callback = ({ signal }: Lease): Promise<number> => {
      signal.addEventListener('abort', () => end(signal.reason as Error));
      onStart();
      return new Promise((resolve, reject) => (end = (error) => (error === undefined ? resolve(1) : reject(error))));
    };
    const result = oncePer(lock.mutex('job'), PERIOD_MS, callback, options);
    // The test awaits the result later, so a rejection must not count as unhandled.
    result.catch(() => {});
    await started;
    return { lock, result, end: (error?: Error) => end(error) };
  };
  const job = async (): Promise<number> => 42;

  it('writes its run marker before it starts, so that an interrupted job does not run twice', async () => {
    const { lock, result, end } = await startJob();
    expect((await valuesOn(masters, 'job redlock:once')).filter((value) => value !== null)).to.have.length.least(2);
    await lock.close(null);
    expect(await oncePer(host(), PERIOD_MS, job)).to.equal(null);
    end();

    await thrownBy(result, InvalidStateException, 'CLOSED');
  });

  it('is not started again by its own timer while it is running', async () => {
    const mutex = host();
    const { later } = await (async () => {
      let next: Promise<unknown> = Promise.resolve();
      const first = await oncePer(mutex, PERIOD_MS, async () => {
        next = new Promise((resolve) => setImmediate(resolve)).then(() => oncePer(mutex, PERIOD_MS, job));
        await new Promise((resolve) => void next.finally(() => resolve(null)));
        return 1;
      });
      expect(first).to.equal(1);
      return { later: next };
    })();

    expect(await later).to.equal(null);
  });

  it('is skipped while its lock is kept', async () => {
    const lease = await host().acquire();
    await lease.release({ keepFor: PERIOD_MS });

    expect(await oncePer(host(), PERIOD_MS, job)).to.equal(null);
  });

  it('frees its lock for other callers when it ends', async () => {
    const prices = locks.create({ connections: addressesOf(masters) }).readWriteLock('job');
    expect(await oncePer(prices.write, PERIOD_MS, job)).to.equal(42);

    expect(await prices.read.withLock(job, { timeout: 10_000 })).to.equal(42);
    expect(await oncePer(host(), PERIOD_MS, job)).to.equal(null);
  });

  describe('with retry', () => {
    const retry = { retry: true };

    it('is run by the next host when it fails, until it has succeeded', async () => {
      const { result, end } = await startJob(retry);
      const next = [host(), host()].map((mutex) => oncePer(mutex, PERIOD_MS, job, retry));
      const error = new Error('application error');
      end(error);

      expect(await result.catch((thrown: unknown) => thrown)).to.equal(error);
      expect((await Promise.all(next)).toSorted()).to.eql([42, null]);
      expect(await oncePer(host(), PERIOD_MS, job, retry)).to.equal(null);
    });

    it('is run by the next host when its host closes', async () => {
      const { lock, end } = await startJob(retry);
      const next = oncePer(host(), PERIOD_MS, job, retry);
      await lock.close(null);

      expect(await next).to.equal(42);
      end();
    });

    it('is run by the next host when its maxHold is reached', async () => {
      const lock = locks.create({ connections: addressesOf(masters) });
      let [end, isLost] = [(): void => {}, false];
      const callback = ({ signal }: Lease): Promise<void> => {
        signal.addEventListener('abort', () => (isLost = true));
        return new Promise((resolve) => (end = resolve));
      };
      // Without maxHold, renewals would keep the job's lock for as long as it runs.
      const first = oncePer(lock.mutex('job', { maxHold: 3000 }), 10 * PERIOD_MS, callback, retry).catch(() => 'lost');
      await until(() => isLost, 'the job has lost its lock');
      await until(() => existsOnNone(masters, 'job redlock:once'), 'no master has a run marker');

      expect(await oncePer(host(), PERIOD_MS, job, retry)).to.equal(42);
      end();
      expect(await first).to.equal('lost');
    });

    it('is run by the next host after a forced release of its lock', async () => {
      const { lock, result, end } = await startJob(retry);
      const next = oncePer(host(), PERIOD_MS, job, retry);
      await lock.forceRelease('job');

      expect(await next).to.equal(42);
      end();
      await thrownBy(result, ConflictException, 'LOCK_LOST');
    });

    it('waits in the queue of the lock although options.retries is 0', async () => {
      const { lock, result, end } = await startJob(retry);
      const impatient = locks.create({
        connections: addressesOf(masters),
        options: { retries: 0 },
      });
      const next = oncePer(impatient.mutex('job'), PERIOD_MS, job, retry);
      await until(async () => (await lock.inspect('job')).waiters.length === 1, 'the masters list the waiter');
      end(new Error('application error'));

      expect(await Promise.all([result.catch(() => 'failed'), next])).to.eql(['failed', 42]);
    });

    it('runs on one reader at a time, and is recorded when it has succeeded', async () => {
      const { read } = locks.create({ connections: addressesOf(masters) }).readWriteLock('job');
      const meanwhile = await oncePer(read, PERIOD_MS, async () => [await oncePer(read, PERIOD_MS, job, retry)], retry);

      expect([meanwhile, await oncePer(read, PERIOD_MS, job, retry)]).to.eql([[null], null]);
    });

    it('writes the run marker again if a reader has succeeded and its marker was deleted', async () => {
      const { read } = locks.create({ connections: addressesOf(masters) }).readWriteLock('job');
      const deleteMarker = async (): Promise<void> => {
        await until(() => existsOnAll(masters, 'job redlock:once'), 'each master has the marker');
        await Promise.all(masters.map((master) => master.command('DEL', 'job redlock:once')));
      };
      await oncePer(read, PERIOD_MS, deleteMarker, retry);

      expect(await oncePer(read, PERIOD_MS, job, retry)).to.equal(null);
    });

    it('counts as successful even if it released its lease itself', async () => {
      expect(await oncePer(host(), PERIOD_MS, (lease) => lease.release().then(() => 1), retry)).to.equal(1);
      expect(await oncePer(host(), PERIOD_MS, job, retry)).to.equal(null);
    });

    it('rejects any other option', () =>
      thrownBy(oncePer(host(), PERIOD_MS, job, { retries: 3 } as object), ConfigException, 'BAD_OPTION'));
  });
});

import { expect } from 'chai';
import { stub } from 'sinon';
import { oncePer, type RedisLock } from '../../../lib';
import { RunOnce } from '../../../lib/recipes/RunOnce';
import { RUN_MARKER_SUFFIX } from '../../../lib/protocol/constants';
import { gate } from '../../support/gate';
import { GUARD_MS, hasKey, SETTLING_MS, useVirtualMasters } from '../../support/virtualMasters';

const PERIOD_MS = 3 * GUARD_MS;
const MARKER = `job${RUN_MARKER_SUFFIX}`;

describe('The run marker of a job', () => {
  const masters = useVirtualMasters();
  let first: RedisLock, second: RedisLock;
  let runCount: number;

  beforeEach(async () => {
    [first, second] = [await masters.open(), await masters.open()];
    runCount = 0;
  });

  /** Resolves to 'ran', to 'failed' if the job threw, to null if it was skipped, or to the code of any other error. */
  function start(host: RedisLock, retry: boolean, work = (): unknown => null, periodMs = PERIOD_MS): Promise<unknown> {
    const job = async (): Promise<string> => {
      runCount += 1;
      await work();
      return 'ran';
    };
    const running = oncePer(host.mutex('job', { ttl: GUARD_MS }), periodMs, job, { retry });
    return running.catch(({ code }: { readonly code?: string }) => code ?? 'failed');
  }

  const run = (...args: Parameters<typeof start>): Promise<unknown> => masters.run(start(...args));
  const fail = (): Promise<never> => Promise.reject(new Error('the job has failed'));

  for (const retry of [false, true]) {
    describe(retry ? 'with retry' : 'without retry', () => {
      it('keeps other hosts from running the job for 90% of the period, and no longer than the period', async () => {
        const results = [await run(first, retry)];
        await masters.run(first.close(null));
        await masters.advance(0.88 * PERIOD_MS);
        results.push(await run(second, retry));
        await masters.advance(0.12 * PERIOD_MS);
        results.push(await run(second, retry));

        expect(results).to.eql(['ran', null, 'ran']);
      });
    });
  }

  it('stays after a failure without retry', async () => {
    expect([await run(first, false, fail), await run(second, false)]).to.eql(['failed', null]);
  });

  it('stays if the wall clock has jumped ahead before the start is recorded, as during `redlock run`', async () => {
    const { job, marker } = new RunOnce(first.mutex('job'), PERIOD_MS, false);
    await masters.run(job.withLock((lease) => marker.claim(lease)));
    const aheadMs = Date.now() + PERIOD_MS;
    const now = stub(Date, 'now').returns(aheadMs);
    marker.recordStart();
    now.restore();
    await masters.run(marker.release());

    expect(await run(second, false)).to.equal(null);
  });

  it('is gone after a failure with retry', async () => {
    expect([await run(first, true, fail), await run(second, true)]).to.eql(['failed', 'ran']);
  });

  it("never outlasts the job's lock before a success with retry, so that a crash does not count as one", async () => {
    const leadsMs: number[] = [];
    void start(first, true);
    await masters.advanceUntil(() => {
      for (const { keyspace } of masters.all) {
        const [marker, lock] = [keyspace.get(MARKER), keyspace.get('job')];
        if (marker !== null && lock !== null) leadsMs.push(marker.expiresMs - lock.expiresMs);
      }
      return runCount > 0;
    });

    expect(leadsMs).to.not.be.empty;
    expect(Math.max(...leadsMs)).to.be.below(0);
  });

  it('keeps other readers out while a job with retry runs, since a read lock does not', async () => {
    const job = async (): Promise<void> => {
      runCount += 1;
      await new Promise((resolve) => setTimeout(resolve, 1_000));
    };
    const read = (host: RedisLock): Promise<unknown> =>
      oncePer(host.readWriteLock('job', { ttl: GUARD_MS }).read, PERIOD_MS, job, { retry: true });
    const running = read(first);
    await masters.advanceUntil(() => runCount > 0);
    await masters.run(Promise.all([running, read(second)]));

    expect(runCount).to.equal(1);
  });

  it('counts from the start of the job, and not from a call that had to wait for the lock', async () => {
    const other = await masters.run(second.acquireLease(null, 'job', GUARD_MS, { autoRenew: true }));
    const running = start(first, true);
    await masters.advance(PERIOD_MS / 2);
    await masters.run(other.release());
    expect(await masters.run(running)).to.equal('ran');
    await masters.advance(0.8 * PERIOD_MS);

    expect(await run(second, true)).to.equal(null);
  });

  for (const retry of [false, true]) {
    it(`lets the next tick run the job after a run that had to wait for an outage (retry: ${retry})`, async () => {
      const periodMs = 300_000;
      const nextTickMs = Date.now() + periodMs;
      for (const server of masters.all) server.rejectWrites('OOM');
      const running = start(first, retry, undefined, periodMs);
      await masters.advance(15_000);
      for (const server of masters.all) server.endFaults();
      const results = [await masters.run(running, GUARD_MS)];
      for (const earlyMs of [15_000, 0]) {
        await masters.advance(nextTickMs - earlyMs - Date.now());
        results.push(await run(second, retry, undefined, periodMs));
      }

      expect(results).to.eql(['ran', null, 'ran']);
    });
  }

  it('does not start the job if it is granted after the period, when the marker of another run may have expired', async () => {
    const patient = await masters.open({ node_timeout: GUARD_MS });
    for (const server of masters.all) server.hang(1_500);

    expect([await run(patient, false, undefined, 1_000), runCount]).to.eql(['NO_QUORUM', 0]);
  });

  it('is written after an outage at the end of a job with retry', async () => {
    const rejectWrites = (): void => masters.all.forEach((server) => server.rejectWrites('OOM'));
    const running = start(first, true, rejectWrites);
    await masters.advanceUntil(() => runCount > 0);
    await masters.advance(SETTLING_MS);
    expect(masters.all.filter((server) => hasKey(server, MARKER))).to.eql([]);
    for (const server of masters.all) server.endFaults();

    expect([await masters.run(running), await run(second, true)]).to.eql(['ran', null]);
  });
});

describe('A job with retry under a read lock', () => {
  const masters = useVirtualMasters();

  it('keeps its run marker through close, because another host would start it while it is still working', async () => {
    const lock = await masters.open({ ttl: GUARD_MS, logger: { warn() {} } }, 1);
    const { passed, open: finish } = gate();
    const job = oncePer(lock.readWriteLock('job').read, GUARD_MS, () => passed, { retry: true });
    await masters.advance(500);
    await masters.run(lock.close());

    expect(hasKey(masters.at(0), 'job redlock:once')).to.equal(true);
    finish();
    expect(await masters.run(job.catch((error: unknown) => error))).to.include({ code: 'CLOSED' });
  });
});

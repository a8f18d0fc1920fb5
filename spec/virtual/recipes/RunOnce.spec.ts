import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import { spy } from 'sinon';
import { oncePer } from '../../../lib';
import { MasterError, type MasterErrorKind } from '../../../lib/protocol/errors';
import { BRIEF_OUTAGE_MS, OUTAGE_RETRY_MS } from '../../../lib/recipes/RunMarker';
import { RunOnce } from '../../../lib/recipes/RunOnce';
import { codeOf } from '../../support/codeOf';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

const PERIOD_MS = 3 * GUARD_MS;
const HOUR_MS = 3_600_000;

const noQuorumError = (): Error => new ConnectionException(undefined, 'NO_QUORUM', 'Too few masters can vote');

describe('The loop around a job', () => {
  const masters = useVirtualMasters();

  for (const retry of [false, true]) {
    it(`does not repeat a job whose own call fails with NO_QUORUM (retry: ${retry})`, async () => {
      const lock = await masters.open();
      const failure = noQuorumError();
      let runCount = 0;
      const job = (): void => {
        runCount += 1;
        if (runCount === 1) throw failure;
      };
      const running = oncePer(lock.mutex('job', { ttl: GUARD_MS }), PERIOD_MS, job, { retry });

      expect(await masters.run(running.catch((error: unknown) => error))).to.equal(failure);
      expect(runCount).to.equal(1);
    });
  }

  describe('in a long outage, with a period of an hour,', () => {
    interface Outage {
      /** Why the masters cannot vote, that many seconds after the call. */
      readonly causeAt: (seconds: number) => MasterErrorKind;
      readonly options?: object;
      /** The `--timeout` of `redlock run`. */
      readonly timeoutMs?: number;
    }
    const causeAt = (): MasterErrorKind => 'unreachable';
    const outages: readonly (readonly [string, number, Outage])[] = [
      ['the masters are unreachable', 390, { causeAt }],
      ['they are quarantined', 390, { causeAt: () => 'quarantined' }],
      ['the password is wrong', 30, { causeAt: () => 'wrong-password' }],
      ['the key holds other data', 30, { causeAt: () => 'foreign-key' }],
      ['they return with another password after 100 s', 130, { causeAt: (s) => (s < 100 ? 'loading' : 'no-password') }],
      ['they deny access for a moment', 390, { causeAt: (s) => (s > 100 && s < 105 ? 'no-permission' : 'timeout') }],
      ['outage_timeout is 1 s', 30, { causeAt, options: { outage_timeout: 1_000 } }],
      ['outage_timeout is 60 s', 60, { causeAt, options: { outage_timeout: 60_000 } }],
      ['the command has no --timeout', 390, { causeAt, timeoutMs: 0 }],
      ['its --timeout is 1 s', 30, { causeAt, timeoutMs: 1_000 }],
      ['its --timeout is 60 s', 60, { causeAt, timeoutMs: 60_000 }],
    ];

    for (const [situation, expectedSeconds, { causeAt, options, timeoutMs }] of outages) {
      it(`gives up after ${expectedSeconds} s if ${situation}`, async () => {
        const command = timeoutMs === undefined ? undefined : { timeoutMs, warn() {} };
        const once = new RunOnce(masters.create(options).mutex('job'), HOUR_MS, false, command);
        const startedMs = Date.now();
        const seconds = (): number => (Date.now() - startedMs) / 1_000;
        const running = once.run(() => {
          const cause = new MasterError('m0:6379', causeAt(seconds()), 'cannot vote');
          return Promise.reject(Object.assign(noQuorumError(), { cause }));
        });

        expect(await masters.run(codeOf(running), HOUR_MS)).to.equal('NO_QUORUM');
        expect(seconds()).to.be.closeTo(expectedSeconds, OUTAGE_RETRY_MS / 1_000);
      });
    }
  });

  it('runs all of 50 jobs on an idle master that has become slow', async () => {
    const lock = await masters.open({}, 1);
    await masters.advance(3_000);
    masters.at(0).slowness.begin(1_200, BRIEF_OUTAGE_MS, 'disk');
    const jobs = Array.from({ length: 50 }, (_, id) => oncePer(lock.mutex(`job ${id}`), 15_000, () => 'ran'));

    expect(await masters.run(Promise.all(jobs), BRIEF_OUTAGE_MS)).to.eql(jobs.map(() => 'ran'));
  });

  it('does not let the throttle hold back its last try in a long outage', async () => {
    const job = masters.create().mutex('job');
    const withoutRetryLimit = spy(job, 'withoutRetryLimit');
    const mayBeHeldBack: unknown[] = [];
    const running = new RunOnce(job, HOUR_MS, false).run(() => {
      mayBeHeldBack.push(withoutRetryLimit.firstCall.args[0]?.isRepeatedAfter?.(500));
      return Promise.reject(noQuorumError());
    });
    await masters.run(Promise.allSettled([running]), HOUR_MS);

    expect([mayBeHeldBack[1], mayBeHeldBack.at(-5), mayBeHeldBack.at(-1)]).to.eql([true, true, false]);
  });

  it('may wait for a whole period again once it has waited for the next one', async () => {
    const { marker } = new RunOnce(masters.create().mutex('job'), PERIOD_MS, false);
    const fullWaitMs = marker.remainingWaitMs();
    await masters.advance(PERIOD_MS);
    expect(marker.remainingWaitMs()).to.equal(0);
    marker.restartWait();

    expect(marker.remainingWaitMs()).to.equal(fullWaitMs);
  });

  describe('after an outage', () => {
    /** Lets each try find the masters in the next of these states. Resolves to 'ran', or to the error code. */
    async function tryIn(...states: ('outage' | 'held' | 'free')[]): Promise<unknown> {
      const once = new RunOnce((await masters.open()).mutex('job', { ttl: GUARD_MS }), PERIOD_MS, false);
      const tryOnce = async (): Promise<string> => {
        const state = states.shift();
        if (state === 'outage') throw noQuorumError();
        for (const { keyspace } of masters.all) {
          if (state === 'held') keyspace.set('job', 'theirs', Date.now() + GUARD_MS);
          else keyspace.delete('job');
        }
        return once.job.withLock(() => 'ran', { timeout: 0 });
      };
      return masters.run(codeOf(once.run(tryOnce)), GUARD_MS);
    }

    it('skips the job for a holder that outlasts a pause', async () => {
      expect(await tryIn('outage', 'held', 'held', 'free')).to.equal('LOCK_TIMEOUT');
    });

    it('does not skip it if another outage came between, in which a leftover could not be deleted', async () => {
      expect(await tryIn('outage', 'held', 'outage', 'held', 'free')).to.equal('ran');
    });
  });
});

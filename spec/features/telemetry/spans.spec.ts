import { SpanStatusCode, trace } from '@opentelemetry/api';
import type { ReadableSpan } from '@opentelemetry/sdk-trace';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { ConnectionException } from 'pip-services4-commons-node';
import sinon from 'sinon';
import { campaign, oncePer, type RedisLock, Redlock, singleFlight } from '../../../lib';
import { Rounds } from '../../../lib/quorum/Rounds';
import { abortInFlight } from '../../support/abortInFlight';
import { gate } from '../../support/gate';
import {
  addressesOf,
  collectWarnings,
  DEFAULT_TTL_MS,
  LONG,
  thrownBy,
  useLocks,
  useMasters,
} from '../../support/locks';
import { GENEROUS_TIMEOUTS } from '../../support/timeouts';
import { until } from '../../support/until';
import { inBackground, rejectionOf } from '../../support/waiting';
import { inSpan, useSdk } from './sdk';

const WAIT = 'redlock wait';
const HOLD = 'redlock hold';

describe('The OpenTelemetry spans', () => {
  const locks = useLocks(DEFAULT_TTL_MS);
  const masters = useMasters(1);
  const sdk = useSdk();
  let warnings: string[];
  let lock: RedisLock;

  const create = locks.creator(masters, GENEROUS_TIMEOUTS, () => collectWarnings(warnings));
  beforeEach(async () => {
    warnings = [];
    lock = create();
    await lock.open();
  });
  afterEach(() => sinon.restore());

  const work = (): Promise<string> => inSpan('work', () => 'done');
  const only = (name: string, key?: string): ReadableSpan => {
    const spans = sdk.spans(name).filter(({ attributes }) => key === undefined || attributes['redlock.key'] === key);
    expect(spans, name).to.have.length(1);
    return spans[0] ?? expect.fail();
  };
  const expectParent = (child: ReadableSpan, parent: ReadableSpan): void => {
    expect(child.parentSpanContext?.spanId, child.name).to.equal(parent.spanContext().spanId);
  };
  /** The outcome of each span with this name, followed by the error code if its status is an error. */
  const endings = (name: string): readonly string[] =>
    sdk.spans(name).map(({ attributes, status }) => {
      const outcome = String(attributes['redlock.outcome']);
      return status.code === SpanStatusCode.ERROR ? `${outcome} ${String(attributes['error.type'])}` : outcome;
    });

  const lead = async (): Promise<void> => {
    const stop = new AbortController();
    await campaign(lock.mutex('key'), () => work().then(() => stop.abort()), stop.signal);
  };
  const useDropIn = async (): Promise<void> => {
    const client = new Redis({ ...addressesOf(masters)[0], lazyConnect: true });
    const redlock = new Redlock([client], { options: GENEROUS_TIMEOUTS });
    await redlock.using(['key'], LONG, work).finally(() => redlock.quit());
  };
  const callbacks: readonly [title: string, key: string, kind: string, call: () => Promise<unknown>][] = [
    ['a mutex that connects on first use', 'key', 'exclusive', () => create().mutex('key').withLock(work)],
    ['a reentrant mutex', 'key', 'exclusive', () => lock.mutex('key', { reentrant: true }).withLock(work)],
    ['several keys', 'a, b', 'exclusive', () => lock.mutex(['a', 'b']).withLock(work)],
    ['a semaphore', 'key', 'semaphore', () => lock.semaphore('key', 3).withLock(work)],
    ['a read lock', 'key', 'reader', () => lock.readWriteLock('key').read.withLock(work)],
    ['withLock with a context', 'key', 'exclusive', () => lock.withLock(null, 'key', LONG, work)],
    ['a job', 'key', 'exclusive', () => oncePer(lock.mutex('key'), LONG, work)],
    ['a leader', 'key', 'exclusive', lead],
    ['a flight', 'key/flight', 'exclusive', () => singleFlight(lock)('key', { get: () => null, compute: work })],
    ['the drop-in class', 'key', 'exclusive', useDropIn],
  ];
  for (const [title, key, kind, call] of callbacks) {
    it(`lie under the caller's span, and the work under the holding span, for ${title}`, async () => {
      await inSpan('request', call);

      for (const span of [only(WAIT, key), only(HOLD, key)]) {
        expectParent(span, only('request'));
        expect(span.attributes['redlock.kind']).to.equal(kind);
        expect(span.status.code).to.equal(SpanStatusCode.UNSET);
      }
      expectParent(only('work'), only(HOLD, key));
    });
  }

  it('put the holding span under the call that has taken over the grant of a cancelled one', async () => {
    const { signal, roundCount } = abortInFlight(sinon);
    const cancelled = rejectionOf(inSpan('cancelled', () => lock.mutex('key').withLock(work, { signal })));

    await inSpan('request', () => lock.mutex('key', { timeout: LONG }).withLock(work));

    expect([await cancelled, roundCount()]).to.deep.equal([signal.reason, 1]);
    expectParent(only(HOLD), only('request'));
    expectParent(only('work'), only(HOLD));
  });

  const leases: readonly [title: string, call: () => Promise<unknown>][] = [
    ['acquire', async () => (await lock.mutex('key').acquire()).release()],
    ['tryAcquire', async () => (await lock.mutex('key').tryAcquire())?.release()],
    ['acquireLock', () => lock.acquireLock(null, 'key', LONG, LONG).then(() => lock.releaseLock(null, 'key'))],
    ['tryAcquireLock', () => lock.tryAcquireLock(null, 'key', LONG).then(() => lock.releaseLock(null, 'key'))],
  ];
  for (const [title, call] of leases) {
    it(`cover ${title} until the release, and leave the caller's span active`, async () => {
      await inSpan('request', () => call().then(work));

      for (const name of [WAIT, HOLD, 'work']) expectParent(only(name), only('request'));
      expect([...endings(WAIT), ...endings(HOLD)]).to.eql(['ok', 'released']);
    });
  }

  it('follow a lock that is handed over into the trace that adopts it, without its token', async () => {
    const handedOver = await inSpan('request', async () => (await lock.mutex('key').acquire()).handOver());
    await inSpan('worker', async () => (await lock.adoptLease(handedOver)).release());

    expect(endings(HOLD)).to.eql(['handed-over', 'released']);
    expectParent(sdk.spans(HOLD)[1] ?? expect.fail(), only('worker'));
    expect(JSON.stringify(sdk.spans().map(({ attributes }) => attributes))).not.to.include(handedOver.token);
  });

  it('keep callers of one key in their own traces', async () => {
    await Promise.all(
      [0, 1, 2].map(() => inSpan('request', () => lock.mutex('key').withLock(work, { timeout: LONG }))),
    );

    for (const request of sdk.spans('request')) {
      const { traceId } = request.spanContext();
      const inTrace = sdk.spans().filter((span) => span.spanContext().traceId === traceId);
      expect(inTrace.map(({ name }) => name)).to.eql([WAIT, 'work', HOLD, 'request']);
    }
  });

  it('show the wait of a caller that shares the flight of another', async () => {
    const flight = singleFlight(lock);
    const compute = (): Promise<string> => until(() => gets >= 3, 'both callers have missed').then(work);
    let gets = 0;
    const call = () => flight('key', { get: () => void (gets += 1), compute });
    await Promise.all([inSpan('leader', call), inSpan('follower', call)]);

    const shared = sdk.spans(WAIT).find(({ attributes }) => attributes['redlock.kind'] === 'flight');
    expectParent(shared ?? expect.fail('the follower has no span'), only('follower'));
  });

  it("move to the trace of the caller that inherits a flight's lock", async () => {
    const flight = singleFlight(lock);
    const controller = new AbortController();
    const sent = gate();
    const acquire = sinon.stub(Rounds.prototype, 'acquire').callsFake(function (this: Rounds, ...args) {
      controller.abort();
      sent.open();
      return acquire.wrappedMethod.apply(this, args);
    });
    const leader = inSpan('leader', () => flight('key', { get: () => null, compute: work, signal: controller.signal }));
    const heir = inSpan('heir', () =>
      flight<string>('key', { get: () => sent.passed.then(() => null), compute: work }),
    );
    await Promise.all([rejectionOf(leader), heir]);

    const [first, second] = sdk.spans(HOLD);
    expect(sdk.spans(HOLD).map(({ attributes }) => attributes['redlock.outcome'])).to.eql(['handed-over', 'released']);
    expectParent(first ?? expect.fail(), only('leader'));
    expectParent(second ?? expect.fail(), only('heir'));
    expectParent(only('work'), second ?? expect.fail());
  });

  it('leave nested calls and the detection of deadlocks as they are', async () => {
    const mutex = lock.mutex('key', { timeout: LONG });
    await mutex.withLock(async (lease) => {
      await mutex.withLock(work, { within: lease });
      expect(await mutex.withLock(work).catch((error: unknown) => error)).to.have.property('code', 'DEADLOCK');
    });

    expectParent(only('work'), only(HOLD));
    expect(endings(WAIT)).to.eql(['ok', 'ok', 'failed DEADLOCK']);
  });

  it('mark a wait as an error if it fails, but not if it is refused or cancelled, or a job is skipped', async () => {
    await create().mutex('key').acquire();
    const mutex = lock.mutex('key');
    await mutex.tryAcquire();
    await oncePer(mutex, LONG, work);
    await rejectionOf(mutex.acquire({ timeout: LONG, signal: AbortSignal.timeout(20) }));
    await rejectionOf(mutex.acquire({ timeout: 20 }));

    expect(endings(WAIT)).to.eql(['ok', 'refused', 'timed-out', 'cancelled', 'timed-out LOCK_TIMEOUT']);
  });

  it("mark a wait as an error if a credential function throws, and omit that error's text", async () => {
    const password = (): Promise<string> => Promise.reject(new Error('Cannot parse s3cret'));
    await rejectionOf(
      locks
        .create({ connections: addressesOf(masters), credential: { password } })
        .mutex('key')
        .acquire(),
    );

    expect(endings(WAIT)).to.eql(['failed _OTHER']);
    expect(only(WAIT).status.message).to.include('credentials').and.not.include('s3cret');
  });

  it('cover a first call that cannot connect', async () => {
    await masters[0]?.kill();
    await thrownBy(create({ connect_timeout: 50 }).mutex('key').tryAcquire(), ConnectionException, 'NO_QUORUM');

    expect(endings(WAIT)).to.eql(['failed NO_QUORUM']);
  });

  it('mark a lock as lost when a renewal notices it, while the callback is still running', async () => {
    const finished = gate();
    const holding = inBackground(
      lock.mutex('key', { ttl: 3_000 }).withLock(async () => {
        await masters[0]?.command('SET', 'key', 'theirs');
        await finished.passed;
      }),
    );
    await until(() => sdk.spans(HOLD).length === 1, 'the span has ended');
    finished.open();

    expect(endings(HOLD)).to.eql(['lost LOCK_LOST']);
    expect(only(HOLD).status.message).to.equal(((await rejectionOf(holding)) as Error).message);
  });

  it('mark a lock as lost when only its release notices it', async () => {
    await rejectionOf(lock.mutex('key').withLock(() => masters[0]?.command('DEL', 'key')));

    expect(endings(HOLD)).to.eql(['lost LOCK_LOST']);
  });

  it('end for a lock that is left to expire, without causing a warning', async () => {
    await lock.acquireLock(null, 'key', 1_000, LONG);
    await until(() => sdk.spans(HOLD).length === 1, 'the span has ended');

    expect(endings(HOLD)).to.eql(['lost LOCK_LOST']);
    expect(warnings.filter((warning) => /\bkey\b/.test(warning))).to.eql([]);
  });

  it('end at close, whether or not the holder listens to its signal', async () => {
    await lock.acquireLock(null, 'plain', LONG);
    await lock.mutex('unwatched').acquire();
    (await lock.mutex('watched').acquire()).signal.addEventListener('abort', () => {});
    await lock.close();

    expect(endings(HOLD)).to.eql(['closed', 'closed', 'closed']);
  });

  it('do not exist for renewals, whose commands belong to no trace', async () => {
    const lease = await inSpan('request', () => lock.mutex('key').acquire({ ttl: 3_000, autoRenew: true }));
    const activeSpans: unknown[] = [];
    const send = sinon.stub(Redis.prototype, 'sendCommand').callsFake(function (this: Redis, ...args): unknown {
      activeSpans.push(trace.getActiveSpan());
      return send.wrappedMethod.apply(this, args);
    });
    await until(async () => 'redlock.extended' in (await sdk.collect()), 'the lock was renewed');
    send.restore();
    await lease.release();

    expect(new Set(activeSpans)).to.eql(new Set([undefined]));
    expect(sdk.spans().map(({ name }) => name)).to.eql([WAIT, 'request', HOLD]);
  });

  for (const hook of ['onStart', 'onEnd']) {
    it(`cannot break locking if a span processor throws in ${hook}`, async () => {
      const idle = { onStart() {}, onEnd() {}, forceFlush: async () => {}, shutdown: async () => {} };
      sdk.start({ ...idle, [hook]: sinon.fake.throws('broken') });

      expect(await lock.mutex('key').withLock(() => 'done')).to.equal('done');
      expect(lock.getStatus().held).to.equal(0);
    });
  }

  it('have bounded and valid text, whatever the keys', async () => {
    const keys = Array.from({ length: 100 }, (_, index) => `${String(index).padStart(3, '0')}${'📦'.repeat(600)}`);
    await lock.mutex(keys).acquire();
    await rejectionOf(lock.mutex(keys).acquire({ timeout: 0 }));
    const { attributes, status } = sdk.spans(WAIT).at(-1) as ReadableSpan;

    expect(attributes['redlock.key']).to.equal(`000${'📦'.repeat(510)}\ufffd`);
    expect(status.message)
      .to.have.length.within(1, 4_096)
      .and.not.match(/\p{Surrogate}/u);
  });
});

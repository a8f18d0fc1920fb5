import { expect } from 'chai';
import { Redis } from 'ioredis';
import sinon from 'sinon';
import { ReleaseListener } from '../../../lib/acquire/releases/ReleaseListener';
import { LIFECYCLE } from '../../../lib/api/internalMembers';
import { dropInOptionsOf } from '../../../lib/compat/dropInOptions';
import { closeSharedLocks, sharedLockFor } from '../../../lib/compat/sharedLocks';
import { RoundTrips } from '../../../lib/master/connection/RoundTrips';
import { MAX_CONCURRENT_ROUNDS } from '../../../lib/quorum/limits/RoundLimiter';
import { Rounds } from '../../../lib/quorum/Rounds';
import Redlock, { type ExecutionError, Lock } from '../../../lib/redlock';
import { sleep } from '../../support/sleep';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

interface Ending {
  readonly isServed: boolean;
  readonly tookMs: number;
  /** The names of the errors in the call's attempts. */
  readonly objections: readonly string[];
}

const servedIn = (endings: readonly Ending[]): number => endings.filter(({ isServed }) => isServed).length;
const longestMsIn = (endings: readonly Ending[]): number => Math.max(...endings.map(({ tookMs }) => tookMs));
const shortestMsIn = (endings: readonly Ending[]): number => Math.min(...endings.map(({ tookMs }) => tookMs));

describe('Many calls of the drop-in class for one key', () => {
  const hosts: Redlock[] = [];
  const sandbox = sinon.createSandbox();
  let attempts: sinon.SinonSpy;
  beforeEach(() => void (attempts = sandbox.spy(Rounds.prototype, 'acquire')));
  afterEach(async () => {
    sandbox.restore();
    await masters.run(Promise.all(hosts.splice(0).map(({ clients }) => closeSharedLocks(clients))), 10 * GUARD_MS);
  });
  const masters = useVirtualMasters();

  async function startHost(settings: object = {}, masterCount = 1): Promise<Redlock> {
    const clients = Array.from({ length: masterCount }, (_, id) => new Redis({ host: `m${id}`, lazyConnect: true }));
    const host = new Redlock(clients, settings);
    hosts.push(host);
    await masters.run(host.using(['first'], GUARD_MS, () => sleep(200)));
    attempts.resetHistory();
    return host;
  }

  const holdElsewhere = async (): Promise<Lock> => masters.run((await startHost()).acquire(['key'], 5 * GUARD_MS));
  const release = (lock: Lock): Promise<unknown> => lock.release();

  async function call(host: Redlock, use = release, settings: object = {}): Promise<Ending> {
    const startedMs = performance.now();
    const result = await host.acquire(['key'], 3 * GUARD_MS, settings).catch((error: ExecutionError) => error);
    const tookMs = performance.now() - startedMs;
    if (result instanceof Lock) await use(result);
    const errors = (await Promise.all(result.attempts)).flatMap(({ votesAgainst }) => [...votesAgainst.values()]);
    return { isServed: result instanceof Lock, tookMs, objections: errors.map(({ name }) => name) };
  }

  const start = (count: number, ...args: Parameters<typeof call>): Promise<Ending[]> =>
    Promise.all(Array.from({ length: count }, () => call(...args)));
  const burst = (...args: Parameters<typeof start>): Promise<Ending[]> => masters.run(start(...args), 6 * GUARD_MS);

  for (const count of [50, 600]) {
    it(`need one attempt each in a burst of ${count}, apart from the first few`, async () => {
      expect(servedIn(await burst(count, await startHost({ retryCount: -1 })))).to.equal(count);
      expect(attempts.callCount).to.be.within(count, count + 15);
    });
  }

  it('follow a local release at once, and do not count their attempts towards the delays', async () => {
    expect(servedIn(await burst(100, await startHost({ retryDelay: 50, retryJitter: 0 })))).to.equal(100);
  });

  it('give up after their own retries, with a last attempt', async () => {
    await holdElsewhere();
    const endings = await burst(100, await startHost());

    expect(shortestMsIn(endings)).to.be.at.least(2_000);
    expect(longestMsIn(endings)).to.be.below(3_000);
    expect(attempts.callCount).to.be.within(100, 200);
  });

  it('give up in time while the line is moving', async () => {
    const endings = await burst(100, await startHost(), (lock) => sleep(100).then(() => lock.release()));

    expect(servedIn(endings)).to.be.within(20, 30);
    expect(longestMsIn(endings)).to.be.below(3_200);
  });

  it('give up in time on a runtime that does not report its idle time', async () => {
    const host = await startHost();
    sandbox.define(globalThis, 'Deno', {});

    expect(longestMsIn(await burst(100, host, (lock) => sleep(100).then(() => lock.release())))).to.be.below(3_200);
  });

  it('give up in time if the attempts alone keep the line busy', async () => {
    const endings = await burst(600, await startHost());

    expect(servedIn(endings)).to.be.below(600);
    expect(longestMsIn(endings)).to.be.within(3_000, 3_500);
  });

  it('get longer, but not without limit, in a process that is never idle', async () => {
    Object.defineProperty(performance, 'nodeTiming', { value: { idleTime: 0 } });
    const endings = await burst(800, await startHost({}, 3));

    expect(servedIn(endings)).to.be.below(800);
    expect(longestMsIn(endings)).to.be.within(4_500, 5_500);
  });

  for (const hasBacklog of [false, true]) {
    it(`${hasBacklog ? 'outlast' : 'keep'} their time limit in a busy process ${hasBacklog ? 'with' : 'without'} a backlog of rounds`, async () => {
      Object.defineProperty(performance, 'nodeTiming', { value: { idleTime: 0 } });
      const host = await startHost({ retryCount: 3, retryDelay: 10, retryJitter: 0, options: { notify: false } }, 3);
      for (const server of masters.all) server.keyspace.set('key', 'the value of redlock', server.clockMs() + 600);
      slowDownAttempts(400);
      const endings = start(1, host);
      const others = Array.from({ length: hasBacklog ? 3 * MAX_CONCURRENT_ROUNDS : 0 }, (_, id) =>
        host.acquire([`other ${id}`], GUARD_MS),
      );
      await masters.run(Promise.all(others));

      expect(servedIn(await masters.run(endings))).to.equal(Number(hasBacklog));
    });
  }

  /** Lets each attempt take this much longer. */
  function slowDownAttempts(byMs: number): void {
    attempts.restore();
    const stub = sandbox.stub(Rounds.prototype, 'acquire').callsFake(async function (this: Rounds, ...args) {
      await sleep(byMs);
      return stub.wrappedMethod.apply(this, args);
    });
  }

  it('keep their time limit in a busy process while the key stays held', async () => {
    Object.defineProperty(performance, 'nodeTiming', { value: { idleTime: 0 } });
    const host = await startHost({}, 3);
    await masters.run(host.acquire(['key'], GUARD_MS));
    slowDownAttempts(300);

    expect(longestMsIn(await burst(20, host))).to.be.below(4_000);
  });

  it('get no extra time for the other work of a busy process while the key stays held', async () => {
    Object.defineProperty(performance, 'nodeTiming', { value: { idleTime: 0 } });
    await holdElsewhere();

    expect(longestMsIn(await burst(20, await startHost()))).to.be.below(3_000);
  });

  it('count a round trip to a distant server as a part of each retry', async () => {
    sandbox.stub(RoundTrips.prototype, 'record').callsFake(function (this: RoundTrips) {
      this.minMs = 300;
    });
    await holdElsewhere();
    const host = await startHost();
    slowDownAttempts(300);

    expect(shortestMsIn(await burst(20, host))).to.be.above(4_500);
  });

  it('use their whole retry window if an outage ends the line', async () => {
    const host = await startHost({}, 3);
    await masters.run(host.acquire(['key'], GUARD_MS));
    const endings = start(100, host);
    await masters.advance(300);
    for (const { keyspace } of masters.all) keyspace.set('key', new Map([['field', 'value']]));

    expect(shortestMsIn(await masters.run(endings, GUARD_MS))).to.be.at.least(2_000);
  });

  it('keep their place ahead of the later calls of another host', async () => {
    const [host, other] = [await startHost(), await startHost({ retryCount: -1 })];
    const endings = start(50, host);
    await masters.advance(50);
    void start(50, other, (lock) => sleep(100).then(() => lock.release().catch(() => {})));

    expect(servedIn(await masters.run(endings, GUARD_MS))).to.equal(50);
  });

  it('go ahead of a call of another host for no longer than their delays add up to', async () => {
    const [host, other] = [await startHost(), await startHost({ retryCount: -1 })];
    const endings = start(200, host, (lock) => sleep(20).then(() => lock.release()));
    await masters.advance(100);

    expect(longestMsIn(await burst(1, other))).to.be.within(1_900, 2_200);
    expect(longestMsIn(await masters.run(endings))).to.be.above(2_800);
  });

  it('are not overtaken by a later call', async () => {
    const host = await startHost();
    const earlier = start(100, host);
    await masters.advance(300);
    const [late] = await burst(1, host);

    expect(300 + (late?.tookMs ?? 0)).to.be.above(longestMsIn(await masters.run(earlier)));
  });

  it('leave no line behind', async () => {
    await holdElsewhere();
    const host = await startHost();
    await burst(20, host);
    const { session } = sharedLockFor(host.clients, dropInOptionsOf({}))[LIFECYCLE];

    expect(session?.localQueues.keyLines.size).to.equal(0);
  });

  it('do not miss a deleted key behind calls that poll more slowly', async () => {
    await holdElsewhere();
    const host = await startHost();
    void start(20, host, release, { retryDelay: GUARD_MS });
    await masters.advance(100);
    masters.at(0).keyspace.delete('key');

    expect(longestMsIn(await burst(1, host))).to.be.below(1_000);
  });

  it('get time to catch up after a stall, even with short delays', async () => {
    const host = await startHost({ retryCount: 3, retryDelay: 10, retryJitter: 0 });
    masters.at(0).hang(400);

    expect(servedIn(await burst(40, host, (lock) => sleep(5).then(() => lock.release())))).to.be.at.least(20);
  });

  it('stay in line after those ahead of them have given up', async () => {
    await holdElsewhere();
    const host = await startHost();
    void start(100, host);
    await masters.advance(1_800);
    void start(100, host);
    await masters.advance(1_200);
    attempts.resetHistory();
    await masters.advance(600);

    expect(attempts.callCount).to.be.within(1, 6);
  });

  it('all start to poll when the notifications end', async () => {
    await holdElsewhere();
    void start(50, await startHost());
    await masters.advance(500);
    attempts.resetHistory();
    sandbox.stub(ReleaseListener.prototype, 'isSubscribed').get(() => false);
    await masters.advance(400);

    expect(attempts.callCount).to.be.at.least(50);
  });

  it('leave a late call its whole delay, and no more', async () => {
    await holdElsewhere();
    const host = await startHost({ retryCount: 1, retryDelay: 1_000, retryJitter: 0 });
    void start(10, host);
    await masters.advance(500);

    expect(longestMsIn(await burst(1, host))).to.be.within(1_000, 1_150);
  });

  it('do not wait for each other without retries', async () => {
    void start(20, await startHost({ retryCount: 0 }));
    await masters.advance(0);

    expect(attempts.callCount).to.equal(20);
  });

  it('do not wait behind calls that poll more slowly', async () => {
    await holdElsewhere();
    const host = await startHost();
    void start(20, host, release, { retryDelay: GUARD_MS });

    expect(longestMsIn(await burst(20, host))).to.be.below(3_000);
  });

  it('notice a lock that is released by its value', async () => {
    const host = await startHost();
    const releaseByValue = ({ value, expiration }: Lock): Promise<unknown> =>
      new Lock(host, ['key'], value, [], expiration).release();

    expect(servedIn(await burst(40, host, releaseByValue))).to.equal(40);
  });

  it('poll in greater numbers if their holders free the key with DEL', async () => {
    const deleteKey = (): Promise<boolean> => sleep(20).then(() => masters.at(0).keyspace.delete('key'));

    expect(servedIn(await burst(25, await startHost(), deleteKey))).to.equal(25);
  });

  it('are served in turn with other hosts if a round trip takes longer than their delay', async () => {
    sandbox.stub(RoundTrips.prototype, 'record').callsFake(function (this: RoundTrips) {
      this.minMs = 8;
    });
    const settings = { retryCount: 100, retryDelay: 1, retryJitter: 0 };
    const [host, ...others] = [await startHost(settings), await startHost(settings), await startHost(settings)];
    const work = async (worker: Redlock): Promise<Ending[]> => {
      const endings: Ending[] = [];
      while (endings.length < 6) endings.push(await call(worker, (lock) => sleep(20).then(() => lock.release())));
      return endings;
    };
    const workers = [host, host, ...others].flatMap((each) => [each, each, each, each]);
    const endings = (await masters.run(Promise.all(workers.map(work)), GUARD_MS)).flat();

    expect(servedIn(endings)).to.equal(endings.length);
  });

  it('lose no retries to a stalled server', async () => {
    const host = await startHost();
    masters.at(0).hang(4_000);

    expect(servedIn(await burst(40, host))).to.equal(40);
  });

  it('report their wait in their attempts and in the status', async () => {
    const held = await holdElsewhere();
    const host = await startHost();
    const lock = sharedLockFor(host.clients, dropInOptionsOf({}));
    const endings = start(20, host);
    await masters.advance(500);
    expect(lock.getStatus().waits).to.eql([{ keys: ['key'], waiters: 20 }]);
    await masters.run(held.release());

    for (const { objections } of await masters.run(endings)) expect(objections).to.include('ResourceLockedError');
    expect(lock.getStatus().waiters).to.equal(0);
  });

  it('each make their own attempts if the masters reject them, and do not report a busy lock', async () => {
    const host = await startHost({}, 3);
    for (const { keyspace } of masters.all) keyspace.set('key', new Map([['field', 'value']]));

    for (const { objections } of await burst(20, host)) expect(objections).not.to.include('ResourceLockedError');
    expect(attempts.callCount).to.equal(20 * 11);
  });

  it('do not report a busy lock after they have waited behind an attempt in an outage', async () => {
    const host = await startHost({ options: { outage_timeout: 500 } }, 3);
    await burst(2, host);
    for (const server of masters.all) server.crash();

    for (const { objections } of await burst(20, host)) expect(objections).not.to.include('ResourceLockedError');
  });

  it('do not wait behind calls that sleep through an outage', async () => {
    const host = await startHost({ retryCount: -1 }, 3);
    for (const server of masters.all.slice(1)) server.crash();
    void start(10, host);
    await masters.advance(3_000);
    attempts.resetHistory();
    void start(10, host);
    await masters.advance(0);

    expect(attempts.callCount).to.be.at.least(10);
  });

  it('all poll without notifications, so that other hosts find the key free between them', async () => {
    void start(50, await startHost({ options: { notify: false } }));
    await masters.advance(0);

    expect(attempts.callCount).to.equal(50);
  });

  it('skip the polls that fall due together without notifications, but make their last attempt on time', async () => {
    await holdElsewhere();
    const endings = await burst(50, await startHost({ retryJitter: 0, options: { notify: false } }));

    expect(attempts.callCount).to.be.within(2 * 50, 6 * 50);
    expect(shortestMsIn(endings)).to.be.at.least(2_000);
    expect(longestMsIn(endings)).to.be.below(2_500);
  });

  it('poll in greater, but bounded, numbers against a holder that announces no release', async () => {
    masters.at(0).keyspace.set('key', 'the value of redlock');
    void start(200, await startHost({ retryJitter: 0 }));
    await masters.advance(500);
    attempts.resetHistory();
    await masters.advance(1_000);

    expect(attempts.callCount).to.be.within(4 * 32, 5 * 32);
  });

  it('end with the clients, without waiting for a holder', async () => {
    const host = await startHost({ retryCount: -1 });
    let grants = 0;
    let closedMs = 0;
    const startedMs = performance.now();
    const endings = await burst(20, host, async (lock) => {
      if (++grants < 10) return lock.release();
      closedMs = performance.now();
      return closeSharedLocks(host.clients);
    });

    expect(servedIn(endings)).to.equal(10);
    expect(longestMsIn(endings)).to.equal(closedMs - startedMs);
  });
});

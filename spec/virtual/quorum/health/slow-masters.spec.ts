import { expect } from 'chai';
import type { ApplicationException } from 'pip-services4-commons-node';
import { spy, stub } from 'sinon';
import { campaign, type RedisLock } from '../../../../lib';
import { GUARD_MS, hasKey, useVirtualMasters } from '../../../support/virtualMasters';

/** A few round trips to a prompt master. */
const SLACK_MS = 50;

describe('A process whose masters keep answering later than node_timeout', () => {
  const masters = useVirtualMasters();
  let lock: RedisLock;
  let warnings: string[];

  function setDelay(delayMs: number): void {
    for (const { slowness } of masters.all) slowness.begin(delayMs, Infinity, 'disk');
  }

  async function open(options: object = {}, masterCount = 1): Promise<void> {
    warnings = [];
    const logger = { warn: (message: string) => warnings.push(message) };
    lock = await masters.open({ ttl: GUARD_MS, logger, ...options }, masterCount);
  }

  /** One attempt times out, and the handshake after it shows the process that its masters are slow. */
  async function openAndSlowDown(delayMs: number, options: object = {}, masterCount = 1): Promise<void> {
    await open(options, masterCount);
    setDelay(delayMs);
    await outcomeOf(attempt());
    await masters.advance(2 * GUARD_MS);
  }

  async function outcomeOf(call: Promise<unknown>): Promise<{ readonly code: string; readonly tookMs: number }> {
    const startedMs = performance.now();
    const code = await masters.run(call, 2 * GUARD_MS).then(
      (result) => (result === null ? 'taken' : 'done'),
      (error: { readonly code?: string }) => error.code ?? 'aborted',
    );
    return { code, tookMs: performance.now() - startedMs };
  }

  async function expectOutcome(call: Promise<unknown>, expectedCode: string, expectedMs: number): Promise<void> {
    const { code, tookMs } = await outcomeOf(call);
    expect(code).to.equal(expectedCode);
    expect(tookMs).to.be.closeTo(expectedMs, SLACK_MS);
  }

  const attempt = (ttl = GUARD_MS): Promise<unknown> => lock.mutex('key', { ttl }).tryAcquire();
  const slowWarnings = (): readonly string[] => warnings.filter((text) => /^[^(]*node_timeout[^(]*$/.test(text));

  for (const masterCount of [1, 3]) {
    it(`acquires and releases a lock in one round each, and warns once, with ${masterCount} of them`, async () => {
      await openAndSlowDown(900, {}, masterCount);

      await expectOutcome(lock.acquireLock(null, 'key', GUARD_MS), 'done', 900);
      await expectOutcome(lock.releaseLock(null, 'key'), 'done', 900);
      expect(slowWarnings()).to.have.length(1);
    });
  }

  for (const [options, limitMs] of [
    [{ node_timeout: 500 }, 500],
    [{ outage_timeout: 0 }, 500],
    [{ outage_timeout: 700 }, 700],
  ] as const) {
    it(`waits for only ${limitMs} ms with ${JSON.stringify(options)}`, async () => {
      await openAndSlowDown(900, options);

      await expectOutcome(attempt(), 'NO_QUORUM', limitMs);
      expect(slowWarnings()).to.have.length(limitMs > 500 ? 1 : 0);
    });
  }

  it('fails a call in a hang after the round limit, and one timeout for replacing an idle connection', async () => {
    await openAndSlowDown(600);
    masters.at(0).hang(GUARD_MS);

    await expectOutcome(attempt(), 'NO_QUORUM', 2_500);
  });

  for (const event of ['the replies are prompt again', 'its connection has been replaced'] as const) {
    it(`notices a hang as soon as usual once ${event}`, async () => {
      await openAndSlowDown(600);
      await masters.run(lock.mutex('slow').acquire());
      setDelay(0);
      if (event === 'the replies are prompt again') {
        await masters.advance(4_000);
      } else {
        masters.at(0).crash();
        masters.at(0).start('kept');
        await masters.advance(500);
      }
      await masters.run(lock.mutex('other').acquire());
      masters.at(0).hang(GUARD_MS);

      await expectOutcome(attempt(), 'NO_QUORUM', 500);
    });
  }

  it('resends a release if a firewall has dropped the idle connection since the server recovered', async () => {
    await openAndSlowDown(600);
    await masters.run(lock.acquireLock(null, 'key', GUARD_MS));
    setDelay(0);
    await masters.advance(GUARD_MS / 2);
    stub(masters.at(0), 'receive').callThrough().onFirstCall().returns();

    expect((await outcomeOf(lock.releaseLock(null, 'key'))).code).to.equal('done');
    expect(hasKey(masters.at(0), 'key')).to.equal(false);
  });

  it('learns while it is idle that its server is prompt again, and then replaces a dropped connection in time', async () => {
    await openAndSlowDown(600);
    await masters.advance(400_000);
    setDelay(0);
    await masters.advance(200_000);
    const receive = stub(masters.at(0), 'receive').callsFake((connection, text) => {
      if (connection !== receive.firstCall.args[0]) receive.wrappedMethod.call(masters.at(0), connection, text);
    });

    const { code, tookMs } = await outcomeOf(attempt(2_000));
    expect(code).to.equal('done');
    expect(tookMs).to.be.below(1_000);
  });

  it('still waits for its server after it has been idle for an hour, if that server is still slow', async () => {
    await openAndSlowDown(600);
    await masters.advance(3_600_000);

    await expectOutcome(attempt(), 'done', 600);
  });

  it('stops waiting for an attempt in flight when it closes', async () => {
    await openAndSlowDown(1_500);
    const call = attempt();
    await masters.advance(10);
    void lock.close();

    await expectOutcome(call, 'CLOSED', 490);
  });

  it('gives its releases three timeouts to run when it closes', async () => {
    await openAndSlowDown(600);
    await masters.run(lock.acquireLock(null, 'key', GUARD_MS));
    void lock.releaseLock(null, 'key');

    await expectOutcome(lock.close(), 'done', 1_500);
    expect(hasKey(masters.at(0), 'key')).to.equal(false);
  });

  it('waits for two timeouts in all when it closes, although late replies keep causing further requests', async () => {
    await openAndSlowDown(1_500);
    const { rounds } = (await lock.mutex('key').session({})).masterSet;
    const requests = setInterval(() => rounds.leaveWaitQueues(['key'], 'waiter'), 400);
    await masters.advance(400);
    const call = attempt().catch(() => {});
    await masters.advance(1);
    const { tookMs } = await outcomeOf(lock.close());
    clearInterval(requests);

    await call;
    // The deletion of the attempt's token takes two more.
    expect(tookMs).to.be.closeTo(2_000, SLACK_MS);
  });

  it('refuses a lock whose grant would take more than a third of its validity', async () => {
    await openAndSlowDown(900);

    expect((await outcomeOf(attempt(2_500))).code).to.equal('NO_QUORUM');
    await masters.advance(GUARD_MS);
    await expectOutcome(attempt(3_000), 'done', 900);
  });

  it('does not repeat such a round at once, because that would double the load on busy masters', async () => {
    await openAndSlowDown(900);

    await expectOutcome(attempt(1_800), 'NO_QUORUM', 590);
  });

  it('does not blame the master that has granted a short lock in time', async () => {
    await openAndSlowDown(900, {}, 3);
    masters.at(0).slowness.end();
    const error = await masters.run(attempt(1_800).catch((reason: unknown) => reason));

    const [prompt, ...slow] = (error as ApplicationException).details.getAsString('masters').split('; ');
    expect(prompt).not.to.include('timeout');
    for (const entry of slow) expect(entry).to.include('timeout');
    expect(slow).to.have.length(2);
  });

  it('grants a short lock if its reply comes within node_timeout after all', async () => {
    await openAndSlowDown(900);
    setDelay(450);

    await expectOutcome(attempt(1_000), 'done', 450);
  });

  it('does not give up a younger request together with one that has timed out', async () => {
    await openAndSlowDown(600, { outage_timeout: 1_200 });
    masters.at(0).hang(1_400);
    const older = lock
      .mutex('older')
      .tryAcquire()
      .catch(({ code }: { readonly code: string }) => code);
    await masters.advance(500);

    await expectOutcome(attempt(), 'done', 900);
    expect(await older).to.equal('NO_QUORUM');
  });

  it('does not repeat a round that outlasts the TTL for a call that has been aborted', async () => {
    await openAndSlowDown(900);
    const controller = new AbortController();
    const call = lock.mutex('key', { ttl: 400, signal: controller.signal }).acquire();
    await masters.advance(10);
    controller.abort(new Error('aborted'));

    await expectOutcome(call, 'aborted', 390);
  });

  it('reports a lock as held behind a local holder, but not behind an attempt that has outlasted node_timeout', async () => {
    await openAndSlowDown(900);
    const first = lock.mutex('key').acquire();
    const behind = (): Promise<unknown> => lock.mutex('key', { timeout: 200 }).acquire();

    await expectOutcome(behind(), 'LOCK_TIMEOUT', 200);
    await masters.advance(150);
    await expectOutcome(behind(), 'NO_QUORUM', 200);
    await masters.run(first);
    await expectOutcome(behind(), 'LOCK_TIMEOUT', 200);
  });

  it('reports a lock as held behind an attempt that merely replaces a connection to a prompt master', async () => {
    await open();
    await masters.advance(1_000);
    stub(masters.at(0), 'receive').callThrough().onFirstCall().returns();
    const first = lock.mutex('key').acquire();
    const { code } = await outcomeOf(lock.mutex('key', { timeout: 510 }).acquire());
    await masters.run(first);

    expect(code).to.equal('LOCK_TIMEOUT');
  });

  it('reports a full semaphore as held behind an attempt of several rounds that are each answered in time', async () => {
    await openAndSlowDown(600);
    setDelay(300);
    const other = await masters.open({ ttl: GUARD_MS }, 1);
    const calls: Promise<unknown>[] = [];
    for (let index = 0; index < 100; index += 1) {
      for (const each of [lock, other]) {
        const call = each.semaphore('pool', 3).tryAcquire();
        calls.push(
          call.then(
            (lease) => void lease?.release(),
            ({ code }: { readonly code: string }) => code,
          ),
        );
      }
      await masters.advance(100);
    }

    expect(await masters.run(Promise.all(calls))).not.to.include('NO_QUORUM');
  });

  it('does not count an attempt that has ended as unanswered', async () => {
    await openAndSlowDown(600);
    const semaphore = lock.semaphore('pool', 2);
    const { localQueues } = await semaphore.session({});
    const join = spy(localQueues, 'join');
    await masters.run(semaphore.acquire());

    expect(join.firstCall.returnValue.unansweredMs).to.equal(0);
  });

  it('keeps following the suggestions for a free permit if a few simultaneous calls collide', async () => {
    await openAndSlowDown(600);
    // Each round serves at least one call, and five rounds fit into the longer wait. The first choices are random, so it
    // takes several semaphores to be sure of a call that needs a third round.
    const permits = 5;
    const calls = Array.from({ length: 10 }, (_, index) => lock.semaphore(`pool ${index}`, permits)).flatMap(
      (semaphore) => Array.from({ length: permits }, () => semaphore.tryAcquire()),
    );
    const leases = await masters.run(Promise.all(calls), GUARD_MS);

    expect(leases).not.to.include(null);
  });

  it('keeps leading although two replies take longer than a third of the TTL, and keeps a third for stopping', async () => {
    await openAndSlowDown(1_500);
    const stop = new AbortController();
    const signals: { readonly aborted: boolean }[] = [];
    const leading = campaign(lock.mutex('leader', { ttl: 6_000 }), ({ signal }) => signals.push(signal), stop.signal);
    await masters.advance(3 * GUARD_MS);
    expect(signals.map(({ aborted }) => aborted)).to.deep.equal([false]);

    masters.at(0).hang(GUARD_MS);
    let remainingMs = 0;
    (signals[0] as AbortSignal).onabort = () => (remainingMs = lock.getStatus().leases[0]?.remaining ?? 0);
    await masters.advance(6_000);
    stop.abort();
    await masters.run(leading, GUARD_MS);
    expect(remainingMs).to.be.closeTo(2_000, SLACK_MS);
  });
});

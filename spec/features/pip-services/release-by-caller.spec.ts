import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import { Context, type ContextLike, type RedisLock } from '../../../lib';
import { collectWarnings, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';

/** How a service gives each of its requests a context. */
const REQUESTS: Readonly<Record<string, (name: string) => ContextLike>> = {
  'a trace ID': (name) => name,
  'a context with a trace ID': (name) => Context.fromTraceId(name),
  'a context without a trace ID': () => new Context(),
  'a context with the same trace ID, as the ticks of a timer do': () => Context.fromTraceId('timer'),
};

describe('releaseLock among the requests of one instance', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const logged: string[] = [];
  const open = locks.opener(masters, {}, () => collectWarnings(logged));
  const warnings = (): string[] => logged.filter((message) => message.includes('releaseLock'));
  let lock: RedisLock;
  let otherHost: RedisLock;

  beforeEach(async () => {
    logged.splice(0);
    [lock, otherHost] = [await open(), await open()];
  });

  async function expectFree(): Promise<void> {
    await until(() => otherHost.tryAcquireLock(null, 'key', LONG), 'the key is free');
  }

  it('has warned once of an expired lock when it resolves, because the process may exit then', async () => {
    await lock.acquireLock('slow', 'key', 1_000, LONG);
    await expectFree();
    await lock.releaseLock('slow', 'key');
    const lateWarnings = (): string[] => logged.filter((message) => message.includes('released too late'));

    expect(lateWarnings()).to.have.length(1);
    await lock.close();
    expect(lateWarnings()).to.have.length(1);
  });

  /** Checks that the holder has kept its lock, and can still release it. */
  async function expectHeldBy(holder: ContextLike): Promise<void> {
    expect(lock.getStatus().held).to.equal(1);
    expect(await otherHost.tryAcquireLock(null, 'key', LONG)).to.equal(false);
    await lock.releaseLock(holder, 'key');
    await expectFree();
  }

  for (const [title, contextOf] of Object.entries(REQUESTS)) {
    describe(`that each have ${title}`, () => {
      it('frees nothing after a refused tryAcquireLock', async () => {
        const [holder, refused] = [contextOf('holder'), contextOf('refused')];
        await lock.acquireLock(holder, 'key', LONG);
        expect(await lock.tryAcquireLock(refused, 'key', LONG)).to.equal(false);
        await lock.releaseLock(refused, 'key');

        await expectHeldBy(holder);
      });

      it('frees nothing after an acquireLock that has timed out', async () => {
        const [holder, refused] = [contextOf('holder'), contextOf('refused')];
        expect(await lock.tryAcquireLock(holder, 'key', LONG)).to.equal(true);
        await thrownBy(lock.acquireLock(refused, 'key', LONG, 0), ConflictException, 'LOCK_TIMEOUT');
        await lock.releaseLock(refused, 'key');

        await expectHeldBy(holder);
      });

      it("leaves the next holder's lock alone if it is called twice", async () => {
        const [first, next] = [contextOf('first'), contextOf('next')];
        await lock.acquire(first, 'key');
        await lock.releaseLock(first, 'key');
        await lock.acquire(next, 'key', LONG, LONG);
        await lock.releaseLock(first, 'key');

        await expectHeldBy(next);
      });

      it("leaves the next holder's lock alone if it is called after the TTL", async () => {
        const [late, next] = [contextOf('late'), contextOf('next')];
        await lock.acquireLock(late, 'key', 50, LONG);
        await lock.acquireLock(next, 'key', LONG, LONG);
        await lock.releaseLock(late, 'key');

        await expectHeldBy(next);
      });

      it("frees any request's lock if it is given null", async () => {
        await lock.acquireLock(contextOf('holder'), 'key', LONG);
        await lock.releaseLock(null, 'key');

        await expectFree();
      });

      it('frees a lock that was acquired with null', async () => {
        await lock.acquireLock(null, 'key', LONG);
        await lock.releaseLock(contextOf('other'), 'key');

        await expectFree();
      });
    });
  }

  it('recognizes the holder by its trace ID in another context', async () => {
    await lock.acquireLock(Context.fromTraceId('holder'), 'key', LONG);
    await lock.releaseLock('holder', 'key');
    await lock.acquireLock('holder', 'key', LONG, LONG);
    await lock.releaseLock(Context.fromTraceId('holder'), 'key');

    await expectFree();
    expect(warnings()).to.deep.equal([]);
  });

  for (const holder of [null, 'timer']) {
    it(`frees nothing for a refused context if the holder has passed ${holder}`, async () => {
      const refused = Context.fromTraceId('timer');
      await lock.acquireLock(holder, 'key', LONG);
      expect(await lock.tryAcquireLock(refused, 'key', LONG)).to.equal(false);
      await lock.releaseLock(refused, 'key');

      await expectHeldBy(holder);
    });
  }

  it('goes by the trace ID of a context that has asked only for other keys', async () => {
    const parent = Context.fromTraceId('request');
    await lock.acquireLock(parent, 'other', LONG);
    await lock.acquireLock(Context.fromTraceId('request'), 'key', LONG);
    await lock.releaseLock(parent, 'key');

    await expectFree();
  });

  it('frees the lock for a caller who makes a new, empty context for each call', async () => {
    await lock.acquireLock(new Context(), 'key', LONG);
    await lock.releaseLock(new Context(), 'key');

    await expectFree();
  });

  it("warns once, with the key, that it has left another request's lock alone", async () => {
    await lock.acquireLock('holder', 'key', LONG);
    for (const stranger of ['first', 'second']) await lock.releaseLock(stranger, 'key');

    expect(warnings()).to.have.lengthOf(1);
    expect(warnings()[0]).to.include('"key"').and.include('null');
    await expectHeldBy('holder');
  });
});

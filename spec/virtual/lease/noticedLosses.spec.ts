/** The holder and the operator learn of a loss, whatever the holder has done with its lease. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import { type Lease, type Locker, oncePer, type RedisLock } from '../../../lib';
import type { LockEvent } from '../../../lib/observe/LockEvent';
import { Observer } from '../../../lib/observe/Observer';
import { permitKey } from '../../../lib/protocol/lockKinds';
import { Rounds } from '../../../lib/quorum/Rounds';
import { GUARD_MS, hasKey, SETTLING_MS, useVirtualMasters } from '../../support/virtualMasters';

const LOST_CHANNEL = 'pip-services4-redlock-node:lost';
const TTL_MS = 900;
const INTERVAL_MS = TTL_MS / 3;

const KINDS: Readonly<Record<string, (lock: RedisLock) => Locker>> = {
  'a mutex': (lock) => lock.mutex('key'),
  'a list': (lock) => lock.mutex(['key', 'other']),
  'a reader': (lock) => lock.readWriteLock('key').read,
  'a permit': (lock) => lock.semaphore('key', 2),
};

describe('The loss of a lock', () => {
  const masters = useVirtualMasters();
  const sandbox = createSandbox();
  let warnings: string[];
  let published: LockEvent[];
  const onLoss = (event: unknown): void => void published.push(event as LockEvent);
  const reports = (): readonly LockEvent[] => published.filter(({ kind }) => kind !== 'forced');

  beforeEach(() => {
    warnings = [];
    published = [];
    subscribe(LOST_CHANNEL, onLoss);
  });
  afterEach(() => {
    unsubscribe(LOST_CHANNEL, onLoss);
    sandbox.restore();
  });

  const open = (masterCount = 3): Promise<RedisLock> =>
    masters.open({ logger: { warn: (message: string) => warnings.push(message) } }, masterCount);

  /** Deletes the key of a lease, or of its permit, once all masters have it. */
  async function deleteKey({ permit }: Lease, masterCount = 3): Promise<void> {
    await masters.advance(50);
    for (let index = 0; index < masterCount; index += 1) {
      masters.at(index).keyspace.delete(permit === undefined ? 'key' : permitKey('key', permit));
    }
  }

  describe('that its holder has extended beyond its TTL', () => {
    async function holdExtended(locker: Locker, options: object = {}): Promise<Lease> {
      const lease = await masters.run(locker.acquire({ ttl: TTL_MS, autoRenew: true, ...options }));
      await masters.run(lease.extend(GUARD_MS));
      await masters.advance(2 * TTL_MS);
      return lease;
    }

    for (const [kind, lockerOf] of Object.entries(KINDS)) {
      for (const masterCount of [1, 3]) {
        it(`is noticed by ${kind} on ${masterCount} masters when the next renewal is due`, async () => {
          const lease = await holdExtended(lockerOf(await open(masterCount)));
          await deleteKey(lease, masterCount);
          await masters.advance(INTERVAL_MS + 50);

          expect(reports().map((event) => event.kind)).to.eql(lease.keys.map(() => 'lost'));
          expect(lease.signal.reason).to.include({ code: 'LOCK_LOST' });
        });
      }
    }

    it('is noticed if the extension has reached maxHold', async () => {
      const lease = await holdExtended((await open()).mutex('key'), { maxHold: GUARD_MS / 2 });
      await deleteKey(lease);
      await masters.advance(INTERVAL_MS + 50);

      expect(lease.isValid()).to.equal(false);
    });

    it('is not assumed if a minority lacks the lock or the masters hang, and the lock keeps its time', async () => {
      const lease = await holdExtended((await open()).mutex('key'));
      await deleteKey(lease, 1);
      await masters.advance(TTL_MS);
      for (const server of masters.all) server.hang(2 * TTL_MS);
      await masters.advance(5 * TTL_MS);

      expect(lease.remaining()).to.be.above(TTL_MS);
      expect(masters.all.map((server) => hasKey(server, 'key'))).to.eql([false, true, true]);
      expect(reports()).to.eql([]);
    });

    it('costs one verification for each renewal that is due, and none if the lease is renewed', async () => {
      const lock = await open();
      await holdExtended(lock.mutex('key'));
      await masters.run(lock.mutex('renewed').acquire({ ttl: TTL_MS, autoRenew: true }));
      const verifyLost = sandbox.spy(Rounds.prototype, 'verifyLost');
      await masters.advance(10 * INTERVAL_MS);

      expect(verifyLost.callCount).to.be.within(9, 11);
    });

    it('is not verified again while a verification waits, which does not hold up the renewals either', async () => {
      const verifyLost = sandbox.stub(Rounds.prototype, 'verifyLost');
      const verification = Promise.withResolvers<boolean>();
      verifyLost.returns(verification.promise);
      const lease = await holdExtended((await open()).mutex('key'));
      await masters.advance(GUARD_MS);
      verification.resolve(false);

      expect([verifyLost.callCount, lease.isValid()]).to.eql([1, true]);
    });
  });

  describe('that is released with keepFor', () => {
    for (const [kind, lockerOf] of Object.entries(KINDS)) {
      it(`is reported once for each key of ${kind}, as by a plain release`, async () => {
        const lease = await masters.run(lockerOf(await open()).acquire({ ttl: GUARD_MS }));
        await deleteKey(lease);
        const outcome = await masters.run(lease.release({ keepFor: GUARD_MS }));
        await masters.run(lease.release());
        await masters.advance(SETTLING_MS);

        expect(outcome.kind).to.equal('lost');
        expect(reports()).to.eql(lease.keys.map((key) => ({ kind: 'gone', context: undefined, key, how: 'taken' })));
        expect(warnings).to.have.length(lease.keys.length);
      });
    }

    it('is not reported if the keepFor may have run out before the reply', async () => {
      const lease = await masters.run((await open()).mutex('key').acquire({ ttl: GUARD_MS }));
      await deleteKey(lease);
      for (const server of masters.all) server.hang(100);

      expect((await masters.run(lease.release({ keepFor: 50 }))).kind).to.equal('expired');
      expect(reports()).to.eql([]);
    });

    for (const retry of [false, true]) {
      it(`is not reported by healthy runs of oncePer with retry: ${retry}, however short the period`, async () => {
        const locks = [await open(), await open()];
        let runCount = 0;
        const job = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, (runCount += 1) % 40));
        for (const periodMs of [30, 50, 100, 1_000]) {
          for (let tick = 0; tick < 10; tick += 1) {
            await masters.run(
              Promise.allSettled(locks.map((lock) => oncePer(lock.mutex('key'), periodMs, job, { retry }))),
            );
            await masters.advance(periodMs);
          }
        }

        expect(runCount).to.be.above(15);
        expect(reports()).to.eql([]);
      });
    }
  });
});

describe('The NO_QUORUM that releaseLock reports', () => {
  const masters = useVirtualMasters();
  const sandbox = createSandbox();
  afterEach(() => sandbox.restore());

  for (const [fault, kind, answer] of [
    ['crash', 'unreachable', 'not waited for'],
    ['hang', 'timeout', 'released'],
  ] as const) {
    it(`has a cause of the kind ${kind} if most masters ${fault}, and still says what the others did`, async () => {
      const lock = await masters.open({ logger: { warn() {} } });
      await masters.run(lock.acquireLock(null, 'key', GUARD_MS));
      await masters.advance(50);
      for (const server of masters.all.slice(1)) server[fault](SETTLING_MS);
      await masters.advance(50);
      const emit = sandbox.spy(Observer.prototype, 'emit');
      await masters.run(lock.releaseLock(null, 'key'));
      const [error] = emit.args.flatMap(([event]) => (event.kind === 'failed' ? [event.error] : []));

      expect(error).to.include({ code: 'NO_QUORUM' }).and.to.have.nested.property('cause.kind', kind);
      expect(error).to.have.nested.property('details.masters').that.includes(`m0:6379: ${answer}`);
    });
  }
});

import { expect } from 'chai';
import { ConflictException, InvalidStateException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';

type Work = () => Promise<unknown>;

const OUTER_CALLS: Readonly<Record<string, (lock: RedisLock, work: Work) => Promise<unknown>>> = {
  'the withLock of a mutex': (lock, work) => lock.mutex('key').withLock(work),
  'the withLock that takes a context': (lock, work) => lock.withLock('123', 'key', LONG, work),
};

const WAIT = { timeout: LONG / 2 };
const done = (): string => 'done';

for (const [title, hold] of Object.entries(OUTER_CALLS)) {
  describe(`Inside ${title}, a call for the same key`, () => {
    const open = useLocks().opener(useMasters(1));
    let lock: RedisLock;
    beforeEach(async () => void (lock = await open()));

    for (const [name, call] of Object.entries<Work>({
      'a mutex': () => lock.mutex('key', WAIT).withLock(done),
      'withLock with a context': () => lock.withLock('123', 'key', LONG, WAIT, done),
      acquireLease: () => lock.acquireLease('123', 'key', LONG, WAIT),
    })) {
      it(`throws DEADLOCK if it is ${name}`, async () => {
        await thrownBy(hold(lock, call), InvalidStateException, 'DEADLOCK');
      });
    }

    it('re-enters the lock if it is a reentrant mutex that the callback awaits', async () => {
      const mutex = lock.mutex('key', { reentrant: true });

      expect(await hold(lock, () => mutex.withLock(done))).to.equal('done');
    });

    it('re-enters the keys of two such holders with one reentrant mutex', async () => {
      const both = lock.mutex(['key', 'other'], { reentrant: true });

      expect(await hold(lock, () => lock.mutex('other').withLock(() => both.withLock(done)))).to.equal('done');
    });

    it('waits for the holder if it is a reentrant mutex in a listener that the callback does not await', async () => {
      const mutex = lock.mutex('key', { ...WAIT, reentrant: true });
      const steps: string[] = [];
      let listener: Promise<unknown> | undefined;
      await hold(lock, async () => {
        listener = mutex.withLock(() => steps.push('listener'));
        await until(() => steps.length > 0 || lock.getStatus().waiters > 0, 'the listener has run, or waits');
        steps.push('holder');
      });
      await listener;

      expect(steps).to.deep.equal(['holder', 'listener']);
    });

    it('is refused as busy if it is tryAcquire of a reentrant mutex', async () => {
      const mutex = lock.mutex('key', { reentrant: true });

      expect(await hold(lock, () => mutex.tryAcquire())).to.equal(null);
    });

    it('waits until its timeout if it is acquireLock', async () => {
      const nested = hold(lock, () => lock.acquireLock('123', 'key', LONG, 20));

      await thrownBy(nested, ConflictException, 'LOCK_TIMEOUT');
    });

    it('is refused as busy if it is tryAcquireLease', async () => {
      expect(await hold(lock, () => lock.tryAcquireLease('123', 'key', LONG))).to.equal(null);
    });

    it('gets the lock afterwards if the callback does not await it', async () => {
      let later: Promise<string> | undefined;
      await hold(lock, async () => void (later = lock.withLock('123', 'key', LONG, WAIT, done)));

      expect(await later).to.equal('done');
    });
  });
}

describe('A reentrant call that reaches its holder through a timer', () => {
  const open = useLocks().opener(useMasters(1));

  it('re-enters the lock although a mutex without reentrant has re-entered it in between', async () => {
    const lock = await open();
    const [reentrant, plain] = [lock.mutex('key', { reentrant: true, timeout: 1_000 }), lock.mutex('key')];
    const throughTimer = (): Promise<string> =>
      new Promise((resolve, reject) => setTimeout(() => void reentrant.withLock(done).then(resolve, reject)));

    expect(await reentrant.withLock((within) => plain.withLock(throughTimer, { within }))).to.equal('done');
  });
});

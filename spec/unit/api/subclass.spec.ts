import assert from 'node:assert/strict';
import { Lock, RedisLock } from '../../../lib';

/** The members that the type declarations show. The compiler reports a subclass field with one of these names. */
const DECLARED_MEMBERS =
  `constructor configure setReferences isOpen open close inspect list forceRelease isReady getStatus
  mutex semaphore readWriteLock tryAcquireLock acquireLock acquire releaseLock tryAcquireLease acquireLease withLock
  adoptLease`.split(/\s+/);

describe('A subclass of RedisLock', () => {
  it('inherits no named member that the type declarations hide', () => {
    const names = [new RedisLock(), RedisLock.prototype, Lock.prototype].flatMap((object) =>
      Object.getOwnPropertyNames(object),
    );

    assert.deepEqual(
      names.filter((name) => !DECLARED_MEMBERS.includes(name)),
      [],
    );
  });

  it('acquires locks although it has fields with names such as lifecycle and closing', async () => {
    class Service extends RedisLock {
      lifecycle = 'new';
      closing = false;
      opened = false;
    }
    await using service = new Service('memory://subclass');

    assert.equal(await service.mutex('orders/17').withLock(() => 'done'), 'done');
    assert.equal(await service.tryAcquireLock(null, 'orders/17', 1_000), true);
  });
});

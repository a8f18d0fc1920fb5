import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { nextTick } from '../../support/fakeTimers';
import { collectWarnings, LONG, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';

describe('releaseLock for a key that acquireLock does not hold', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  let logged: string[];
  const open = locks.opener(masters, {}, () => collectWarnings(logged));
  const warnings = (): Promise<string[]> =>
    nextTick().then(() => logged.filter((text) => text.includes('releaseLock')));
  beforeEach(() => void (logged = []));

  it('warns once if this instance holds the key as a lease, and leaves that alone', async () => {
    const lock = await open();
    for (const key of ['first', 'second']) {
      const lease = await lock.mutex(key).acquire({ autoRenew: true });
      await lock.releaseLock(null, key);

      expect(await warnings()).to.have.lengthOf(1);
      expect(await lease.release()).to.include({ kind: 'released' });
    }
    expect(logged.join()).to.include('"first"').and.include('lease.release()');
  });

  const HARMLESS: Record<string, (lock: RedisLock, release: () => Promise<void>) => Promise<unknown>> = {
    'the release is repeated': (lock, release) => lock.acquireLock(null, 'key', LONG).then(release).then(release),
    'another instance holds the key': async (_lock, release) => (await open()).mutex('key').acquire().then(release),
    'a lease has another key': (lock, release) => lock.mutex('other').acquire().then(release),
    'withLock holds the key, and will release it': (lock, release) =>
      lock.mutex('key').withLock(() => release().then(nextTick)),
    async 'the lease has expired'(lock, release) {
      const lease = await lock.mutex('key', { ttl: 300, timeout: LONG }).acquire();
      await until(() => !lease.isValid(), 'the lease has expired');
      await release();
    },
    async 'the next acquireLock has been granted, but has not returned yet'(lock, release) {
      const acquireLease = lock.acquireLease.bind(lock);
      Object.assign(lock, { acquireLease: () => acquireLease(null, 'key', LONG).finally(() => void release()) });
      await lock.acquireLock(null, 'key', LONG);
    },
  };
  for (const [title, run] of Object.entries(HARMLESS)) {
    it(`is quiet if ${title}`, async () => {
      const lock = await open();
      await run(lock, () => lock.releaseLock(null, 'key'));

      expect(await warnings()).to.eql([]);
    });
  }
});

import { expect } from 'chai';
import type { Lease } from '../../../lib';
import { blockEventLoop } from '../../support/block';
import { LONG, useLocks, useMasters } from '../../support/locks';
import { rejectionOf } from '../../support/waiting';

describe('A release by the callback of withLock', () => {
  const locks = useLocks();
  const open = locks.opener(useMasters(1));

  for (const keepFor of [0, LONG]) {
    it(`does not hide that the lease had expired (keepFor: ${keepFor})`, async () => {
      const reasons: unknown[] = [];
      const work = async (lease: Lease): Promise<string> => {
        lease.signal.addEventListener('abort', () => reasons.push(lease.signal.reason));
        blockEventLoop(lease.remaining() + 5);
        return (await lease.release({ keepFor })).kind;
      };
      const error = await rejectionOf((await open()).mutex('key', { ttl: 500, timeout: LONG }).withLock(work));

      expect(error).to.include({ code: 'LOCK_LOST', result: 'expired' });
      expect(reasons).to.have.members([error]);
    });
  }

  it('accepts a cooldown that is shorter than the shortest TTL', async () => {
    const lock = await open();

    expect(await lock.mutex('key').withLock((lease) => lease.release({ keepFor: 1 }))).to.include({ kind: 'kept' });
  });
});

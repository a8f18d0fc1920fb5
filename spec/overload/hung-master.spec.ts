import { expect } from 'chai';
import { isLockError } from '../../lib';
import { LONG, useLocks, useMasters } from '../support/locks';
import type { Master } from '../support/Master';
import { until } from '../support/until';
import { promptly, rejectionOf } from '../support/waiting';

describe('A process whose attempts keep timing out', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const open = locks.opener(masters, { node_timeout: 500 });

  it('says that it holds attempts back, and serves its backlog once the master resumes', async () => {
    const [master] = masters as [Master];
    const lock = await open();
    await master.pause();
    const backlog = Array.from({ length: 50 }, (_, index) => lock.mutex(`key ${index}`, { timeout: LONG }).acquire());
    let error: unknown;
    await until(async () => {
      // A call's last attempt is held back only if a round has failed during the call. A single attempt is always made.
      const calls = [lock.mutex('retried').acquire(), lock.mutex('single').tryAcquire()];
      [error] = await Promise.all(calls.map(rejectionOf));
      // Unlike a real timeout, an attempt that was held back has no duration to report.
      return /timeout \(\D*\)/.test((error as Error).message);
    }, 'an attempt is held back');
    await master.resume();

    expect(isLockError(error, 'NO_QUORUM')).to.equal(true);
    expect(error).to.have.nested.property('cause.kind', 'timeout');
    await promptly(Promise.all(backlog), 'every waiting call has its lock');
  });
});

import { expect } from 'chai';
import { addressesOf, useLocks } from '../../support/locks';
import type { RedisServer } from '../../support/RedisServer';
import { age, attempt, retainWithout, openSettled, useServers } from '../../support/admission';

describe('Short-lived jobs', function () {
  this.timeout(300_000);

  const locks = useLocks();
  const servers = useServers(5);
  const lastThree = (): readonly RedisServer[] => servers.slice(2);

  const runJob = async (endpoints: readonly RedisServer[], key: string): Promise<unknown> => {
    const lock = await locks.open({ connections: addressesOf(endpoints) });
    const result = await attempt(lock, key);
    await lock.close(null);
    return result;
  };

  it('mark their membership as active, so that another membership respects their locks', async () => {
    await runJob(servers, 'other');
    await age(servers, 'lastHeartbeat');
    await retainWithout(await openSettled(locks, servers), lastThree().slice(1), 'job');

    expect(await runJob(lastThree(), 'job')).to.equal(false);
  });

  it('get locks alongside a membership whose majorities need not intersect theirs, and so does that membership', async () => {
    for (const run of [1, 2]) {
      expect(await runJob(lastThree(), `job ${run}`)).to.equal(true);
      expect(await runJob(servers, `of the service ${run}`)).to.equal(true);
    }
  });

  it('get locks without a shared master once their membership has been active for one guard in total', async () => {
    const [lost] = lastThree();
    expect(await runJob(servers, 'of the service')).to.equal(true);
    expect(await runJob(lastThree(), 'job')).to.equal(true);
    await lost?.stop();
    expect(await runJob(lastThree(), 'another job')).to.equal('NO_QUORUM');
    await age(lastThree().slice(1), 'activeFor');

    for (const key of ['another job', 'a third job']) expect(await runJob(lastThree(), key)).to.equal(true);
  });
});

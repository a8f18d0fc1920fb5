import { expect } from 'chai';
import { oncePer } from '../../../lib';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

const PERIOD_MS = 60_000;

describe('A run-once job that several hosts start while the masters hang', () => {
  const masters = useVirtualMasters();

  it('runs exactly once after the masters respond again', async () => {
    const options = { node_timeout: 100, ttl: GUARD_MS };
    const hosts = [await masters.open(options), await masters.open(options), await masters.open(options)];
    for (const server of masters.all) server.hang(500);
    const results = Promise.all(hosts.map((lock) => oncePer(lock.mutex('job'), PERIOD_MS, async () => 42)));
    await masters.advanceUntil(() => hosts.every((lock) => !lock.getStatus().canLock));

    expect((await masters.run(results, GUARD_MS)).filter((result) => result !== null)).to.eql([42]);
  });
});

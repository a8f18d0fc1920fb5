import { expect } from 'chai';
import sinon from 'sinon';
import { useLocks } from '../../support/locks';
import { attempt, openSettled, serverAt, useServers } from '../../support/admission';

describe('A connection that is never idle', function () {
  this.timeout(300_000);

  const locks = useLocks();
  const servers = useServers(3);
  afterEach(() => sinon.restore());

  it('still checks the replication id, so that it notices a failover behind a proxy', async () => {
    const lock = await openSettled(locks, servers);
    const server = serverAt(servers, 0);
    // Each attempt follows the previous one by exactly 1 ms, however slow this machine is.
    let nowMs = performance.now();
    sinon.stub(performance, 'now').callsFake(() => nowMs);
    await server.command('CONFIG', 'RESETSTAT');
    for (let index = 0; index < 100; index += 1) {
      await attempt(lock, `key ${index}`);
      nowMs += 1;
    }
    const checks = /cmdstat_info:calls=(\d+)/.exec(String(await server.command('INFO', 'commandstats')))?.[1];

    expect(Number(checks)).to.be.at.least(10);
  });
});

import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import { DELETE_ORPHAN, RELEASE } from '../../../lib/protocol/release';
import { addressesOf, LONG, thrownBy, useLocks, useMasters, useProxies } from '../../support/locks';
import { until } from '../../support/until';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);
const RELEASE_OF_KEY = new RegExp(`(${RELEASE.sha}|${DELETE_ORPHAN.sha}),\\d+,key,`);

describe("A master that replies after the lock's TTL", () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const proxies = useProxies(masters);

  it('does not delay the call, and releases the lock later', async () => {
    const lock = await locks.open({ connections: addressesOf(proxies), options: { node_timeout: LONG } });
    for (const master of masters) await master.command('CONFIG', 'SET', 'slowlog-log-slower-than', 0);
    for (const proxy of proxies.slice(1)) proxy.hold('down');
    await thrownBy(lock.tryAcquireLock('123', 'key', 100), ConnectionException, 'NO_QUORUM');

    expect(lock.getStatus().masters.map(({ state }) => state)).to.deep.equal(['ready', 'ready', 'ready']);
    for (const proxy of proxies) proxy.pass();
    // The key has expired by now, so only the command itself shows the release.
    for (const master of masters) {
      const commands = async (): Promise<string> => String(await master.command('SLOWLOG', 'GET', 128));
      await until(async () => RELEASE_OF_KEY.test(await commands()), 'the master has received the release');
    }
  });

  // A timeout starts the throttle whatever the TTL, so one caller's tiny TTL would hold back the calls of all others.
  it('has not timed out if the TTL is shorter than node_timeout, so the round counts as late', async () => {
    const lock = await locks.open({ connections: addressesOf(proxies), options: { node_timeout: LONG } });
    for (const proxy of proxies.slice(1)) proxy.hold('down');
    const { message } = await thrownBy(lock.tryAcquireLock('123', 'key', 1000), ConnectionException, 'NO_QUORUM');
    for (const proxy of proxies) proxy.pass();

    expectWording(/late \(.*?\)/.exec(message)?.[0]);
  });
});

import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { useCommand } from '../../support/command';
import { addressesOf, GENEROUS_TIMEOUTS, LONG, useLocks } from '../../support/locks';
import { removeFolder } from '../../support/removeFolder';
import { slowDownRecoveries } from '../../support/slowRecoveries';
import { until } from '../../support/until';
import {
  attempt,
  letTimePass,
  openSettled,
  pickFrom,
  serverAt,
  statesOf,
  useServerProxies,
  useServers,
} from '../../support/admission';

/** With this latency, the scan of so many keys takes about a second, and so outlasts `open`. */
const CACHE_KEYS = 10_000;
const CACHE_LATENCY_MS = 25;

describe('The process that has to restore the masters of a quorum', function () {
  this.timeout(300_000);

  const locks = useLocks();
  const servers = useServers(3);
  const proxies = useServerProxies(servers);
  const pick = pickFrom(servers);
  const start = useCommand(() => '');
  const config = () => ({ connections: addressesOf(proxies), options: GENEROUS_TIMEOUTS });
  let folder: string;
  before(() => void (folder = mkdtempSync(join(tmpdir(), 'own-recovery-'))));
  after(() => removeFolder(folder));

  /** Lets two idle masters restart, while the third also holds a cache. */
  async function restartBesideCache(): Promise<void> {
    await (await openSettled(locks, proxies)).close(null);
    await serverAt(servers, 0).command(
      'EVAL',
      `for i = 1, ${CACHE_KEYS} do redis.call('set', 'page:' .. i, '') end`,
      0,
    );
    proxies[0]?.delay(CACHE_LATENCY_MS);
    await letTimePass(servers, 10 * LONG);
    await Promise.all(pick(1, 2).map((server) => server.restartEmpty()));
  }

  it('gets a free lock with a single attempt', async () => {
    await restartBesideCache();
    const lock = await locks.open(config());

    expect(await attempt(lock, 'key')).to.equal(true);
  });

  it('runs the job of redlock run --skip', async () => {
    await restartBesideCache();
    const file = join(folder, 'locks.json');
    writeFileSync(file, JSON.stringify(config()));
    const { code, output } = await start(['run', 'backup', '--skip', '--config', file, '--', 'echo', 'saved']).ended;

    expect({ code, output }).to.eql({ code: 0, output: 'saved\n' });
  });

  it('adopts a lease', async () => {
    const previous = await openSettled(locks, pick(0, 1));
    const handedOver = (await previous.acquireLease(null, 'key', LONG)).handOver();
    await previous.close(null);
    await serverAt(servers, 1).restartEmpty();
    const restoreSpeed = slowDownRecoveries();
    try {
      const next = await locks.open({ ...config(), connections: addressesOf(pick(0, 1)) });
      await until(() => statesOf(next)[0] === 'ready', 'the source is ready');

      expect((await next.adoptLease(handedOver)).isValid()).to.equal(true);
    } finally {
      restoreSpeed();
    }
  });
});

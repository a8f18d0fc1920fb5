import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { RedisLock } from '../../lib';
import { LONG, useMasters } from '../support/locks';
import type { Master } from '../support/Master';
import { TcpProxy } from '../support/TcpProxy';
import { PATIENT_MS, until } from '../support/until';

const ROUND_TRIP_MS = 600;

describe('A process whose only server answers later than the default node_timeout', () => {
  const masters = useMasters(1);
  let proxy: TcpProxy;
  let lock: RedisLock;
  const warnings: string[] = [];

  // `useLocks` would configure `node_timeout`, which is then a hard limit.
  before(async () => {
    proxy = await TcpProxy.start((masters[0] as Master).port);
    const logger = { warn: (message: string) => warnings.push(message) };
    lock = new RedisLock(`redis://127.0.0.1:${proxy.port}`, { connect_timeout: PATIENT_MS, logger });
  });
  after(async () => {
    await lock.close();
    await proxy.close();
  });

  it('says so, keeps its lock for longer than the TTL, and gets new ones', async () => {
    const ttl = 20_000;
    await lock.mutex('held', { ttl, timeout: LONG }).withLock(async (lease) => {
      proxy.delay(ROUND_TRIP_MS / 2);
      const expiry = sleep(ttl);
      expect(await lock.mutex('new', { timeout: LONG }).withLock(() => 'done')).to.equal('done');
      await until(() => warnings.some((message) => message.includes(' is slow')), 'the operator is told');
      await expiry;

      expect(lease.isValid()).to.equal(true);
    });
  });
});

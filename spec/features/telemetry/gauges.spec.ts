import { expect } from 'chai';
import { useFakeTimers, type SinonFakeTimers } from 'sinon';
import { Descriptor, References, type RedisLock } from '../../../lib';
import { LONG, useLocks } from '../../support/locks';

const GAUGE_INTERVAL_MS = 10_000;

describe('The gauges of locks that share a counters component', () => {
  const locks = useLocks();
  let clock: SinonFakeTimers;
  let gauges: Record<string, number>;
  let references: References;

  beforeEach(() => {
    clock = useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    gauges = {};
    const counters = { incrementOne() {}, stats() {}, last: (name: string, value: number) => (gauges[name] = value) };
    references = References.fromTuples(Descriptor.fromString('app:counters:test:default:1.0'), counters);
  });
  afterEach(() => clock.restore());

  const open = (name: string): Promise<RedisLock> =>
    locks.open({ connections: ['memory://gauges'], descriptor: `pip-services:lock:redlock:${name}:1.0` }, references);

  it('have only the plain names while there is one lock, even if it has a name or is reopened', async () => {
    const lock = await open('orders');
    await lock.close();
    await lock.open();

    expect(gauges).to.include({ 'redlock.held': 0, 'redlock.votes': 1 });
    expect(Object.keys(gauges).filter((name) => name.includes('orders'))).to.deep.equal([]);
  });

  it('are still published if open was called before close had finished', async () => {
    const lock = await open('orders');
    await Promise.all([lock.close(), lock.open()]);
    await lock.acquireLock(null, 'key', LONG);
    clock.tick(GAUGE_INTERVAL_MS);

    expect(gauges).to.include({ 'redlock.held': 1, 'redlock.votes': 1 });
  });

  it('are kept per lock, and combined under the plain names', async () => {
    const [orders, reports] = [await open('orders'), await open('reports')];
    for (const key of ['1', '2']) await orders.acquireLock(null, key, LONG);
    await reports.acquireLock(null, '3', LONG);
    clock.tick(GAUGE_INTERVAL_MS);
    expect(gauges).to.include({ 'redlock.orders.held': 2, 'redlock.reports.held': 1, 'redlock.held': 3 });

    await reports.close();
    expect(gauges).to.include({ 'redlock.orders.votes': 1, 'redlock.reports.votes': 0, 'redlock.votes': 1 });
    await orders.close();
    expect(gauges).to.include({ 'redlock.orders.votes': 0, 'redlock.votes': 0, 'redlock.held': 0 });
  });

  it('are numbered if the locks have no name or the same one, and a closed lock frees its number', async () => {
    await open('default');
    await (await open('default')).close();
    await open('default');
    await open('orders');
    await open('orders');

    expect(Object.keys(gauges).filter((name) => /\..*\.held$/.test(name))).to.have.members(
      ['lock', 'lock_2', 'orders', 'orders_2'].map((label) => `redlock.${label}.held`),
    );
  });
});

import { AsyncLocalStorage } from 'node:async_hooks';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { LONG, useLocks, useMasters, useProxies } from '../../support/locks';
import { until } from '../../support/until';

describe('The async context of a request', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const proxies = useProxies(masters);
  const request = new AsyncLocalStorage<string>();
  const original = Object.getOwnPropertyDescriptor(Redis.prototype, 'sendCommand') as PropertyDescriptor;
  /** The request in which each command was sent, as a tracing tool would see it. */
  let senders: (string | undefined)[];

  beforeEach(() => {
    senders = [];
    Redis.prototype.sendCommand = function (this: Redis, ...args: unknown[]): unknown {
      senders.push(request.getStore());
      return Reflect.apply(original.value as () => unknown, this, args);
    };
  });
  afterEach(() => {
    Object.defineProperty(Redis.prototype, 'sendCommand', original);
    request.disable();
  });

  const create = locks.creator(proxies);

  async function expectBackgroundCommands(): Promise<void> {
    senders = [];
    await until(() => senders.length >= 12, 'several commands were sent in the background');
    expect(senders).not.to.include('first');
  }

  it('is kept by its own commands and by its callback', async () => {
    const lock = create();
    const seen = await request.run('first', () => lock.mutex('key').withLock(() => request.getStore()));

    expect(seen).to.equal('first');
    expect(senders).to.include('first');
  });

  it('does not reach the heartbeats of the lock that it opened', async () => {
    await request.run('first', () => create({ restart_guard: 3000 }).open());

    await expectBackgroundCommands();
  });

  it('does not reach renewals, which share one timer', async () => {
    const lock = create();
    await lock.open();
    await request.run('first', () => lock.mutex('a').acquire({ ttl: 3000, autoRenew: true }));
    await lock.mutex('b').acquire({ ttl: 3000, autoRenew: true });

    await expectBackgroundCommands();
  });

  it('does not reach a later reconnection', async () => {
    await request.run('first', () => create().open());
    for (const proxy of proxies) proxy.cut();

    await expectBackgroundCommands();
  });

  it('does not reach the recovery of a master whose data loss it noticed', async () => {
    const lock = create();
    await lock.open();
    await masters[0]?.command('FLUSHALL');
    await request.run('first', () => lock.mutex('key').acquire({ ttl: LONG }));

    await expectBackgroundCommands();
  });
});

import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { ConflictException, ConnectionException, InvalidStateException } from 'pip-services4-commons-node';
import { RedisLock } from '../../../lib';
import { LIFECYCLE } from '../../../lib/api/internalMembers';
import {
  addressesOf,
  collectWarnings,
  DEFAULT_TTL_MS,
  LONG,
  thrownBy,
  useLocks,
  useMasters,
  useProxies,
} from '../../support/locks';
import { until } from '../../support/until';
import { inBackground, promptly, rejectionOf } from '../../support/waiting';

const CONNECT_TIMEOUT_MS = 200;

describe('The first call while Redis is not up yet', () => {
  const locks = useLocks(DEFAULT_TTL_MS);
  const masters = useMasters(1);
  const proxies = useProxies(masters);
  const proxy = () => proxies[0] ?? expect.fail('there is no proxy');
  let warnings: string[];

  beforeEach(() => {
    warnings = [];
    proxy().refuse();
  });

  const configOf = (options = {}) => ({
    connections: addressesOf(proxies),
    options: { node_timeout: 5000, connect_timeout: CONNECT_TIMEOUT_MS, ...options },
  });
  const create = (options = {}): RedisLock => locks.create(configOf(options), collectWarnings(warnings));
  const startRedisLater = (): Promise<void> => sleep(4 * CONNECT_TIMEOUT_MS).then(() => proxy().accept());
  const failsPromptly = (call: Promise<unknown>): Promise<unknown> =>
    promptly(thrownBy(call, ConnectionException, 'NO_QUORUM'), 'the call has failed');

  it('waits for its timeout, keeps the order of the callers, and warns once', async () => {
    const mutex = create().mutex('key');
    const served: number[] = [];
    const calls = [LONG, Infinity, LONG / 2].map((timeout, index) =>
      mutex.withLock(() => served.push(index), { timeout }),
    );
    await Promise.all([...calls, startRedisLater()]);

    expect(served).to.deep.equal([0, 1, 2]);
    expect(warnings.filter((warning) => warning.includes('ECONNREFUSED'))).to.have.length(1);
  });

  it('waits for the configured retries if it has no timeout', async () => {
    await Promise.all([create({ retries: -1 }).mutex('key').acquire(), startRedisLater()]);
  });

  it('fails when its timeout has passed, and not before', async () => {
    const startedMs = performance.now();
    await failsPromptly(create().mutex('key').acquire({ timeout: 700 }));

    expect(performance.now() - startedMs).to.be.at.least(700);
  });

  it('does not make open or a less patient call wait with it', async () => {
    const lock = create();
    const patient = inBackground(lock.mutex('a').acquire({ timeout: LONG }));
    await Promise.all([lock.open(), lock.mutex('b').tryAcquire(), lock.inspect('c')].map(failsPromptly));
    await failsPromptly(lock.open());
    await proxy().accept();

    expect((await patient).isValid()).to.equal(true);
  });

  it('reports its whole timeout and wait if it had to connect first', async () => {
    await masters[0]?.command('SET', 'key', 'theirs', 'PX', LONG);
    const call = create().mutex('key').acquire({ timeout: 4000 });
    const [error] = await Promise.all([thrownBy(call, ConflictException, 'LOCK_TIMEOUT'), startRedisLater()]);

    expect(error.message).to.include('The timeout was 4000 ms');
    expect(error.details.getAsInteger('waitedMs')).to.be.at.least(4000);
  });

  it('ends at outage_timeout', async () => {
    await failsPromptly(create({ outage_timeout: 500 }).mutex('key').acquire({ timeout: Infinity }));
  });

  it('ends at a permanent error', async () => {
    await proxy().accept();
    const lock = locks.create({ ...configOf(), credential: { username: 'nobody', password: 'wrong' } });

    await failsPromptly(lock.mutex('key').acquire({ timeout: Infinity }));
  });

  it('ends at close', async () => {
    const lock = create();
    const call = thrownBy(lock.mutex('key').acquire({ timeout: Infinity }), InvalidStateException, 'CLOSED');
    await sleep(2 * CONNECT_TIMEOUT_MS);

    await Promise.all([call, lock.close()]);
  });

  it('ends at its signal, and the lock then stops connecting', async () => {
    const lock = create();
    const signal = AbortSignal.timeout(2 * CONNECT_TIMEOUT_MS);

    expect(await rejectionOf(lock.mutex('key').acquire({ timeout: Infinity, signal }))).to.equal(signal.reason);
    await until(() => lock[LIFECYCLE].kind === 'closed', 'the attempt to open has ended');
  });

  it('waits in a subclass whose open does other work first, and does not repeat that work at each connect_timeout', async () => {
    let openCount = 0;
    class Prepared extends RedisLock {
      override async open(): Promise<void> {
        openCount += 1;
        await sleep(1);
        await super.open();
      }
    }
    const lock = new Prepared(configOf());
    lock.setReferences(collectWarnings(warnings));
    try {
      await Promise.all([lock.mutex('key').acquire({ timeout: LONG }), startRedisLater()]);

      // The first call of `open` has failed at `connect_timeout`, so it is called again once the lock is open.
      expect(openCount).to.be.at.most(2);
    } finally {
      await lock.close();
    }
  });
});

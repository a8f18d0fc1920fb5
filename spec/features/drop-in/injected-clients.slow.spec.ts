import { createRequire } from 'node:module';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { createStubInstance, fake } from 'sinon';
import type { RedisClient } from '../../../lib';
import Redlock, { ExecutionError } from '../../../lib/redlock';
import type { Master } from '../../support/Master';
import { startMasters } from '../../support/masters';
import { until } from '../../support/until';

const LONG = 600_000;
const PATIENT = { retryCount: -1 };

const thrownBy = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => expect.fail('it did not reject'),
    (error: unknown) => error,
  );

describe("A Redlock created from an application's clients", () => {
  let masters: readonly Master[] = [];
  let clients: readonly Redis[] = [];

  const connections = async (): Promise<number> => {
    const list = String(await masters[0]?.command('CLIENT', 'LIST'));
    // The connection that sends CLIENT LIST does not count.
    return list.trim().split('\n').length - 1;
  };

  before(async () => {
    masters = await startMasters(1);
  });
  beforeEach(async () => {
    await Promise.all(masters.map((master) => master.command('FLUSHALL')));
    clients = masters.map(({ host, port }) => new Redis({ host, port }));
    await Promise.all(clients.map((client) => client.ping()));
  });
  afterEach(async () => {
    // Disconnecting a client that is already closed would leave a timer behind.
    for (const client of clients) if (client.status !== 'end') client.disconnect();
    await until(() => clients.every(({ status }) => status === 'end'), 'the clients have ended');
    await until(async () => (await connections()) === 0, 'no connection is left');
  });
  after(async () => {
    await Promise.all(masters.map((master) => master.stop()));
  });

  it('shares one connection with every Redlock on the same clients, whatever their settings', async () => {
    const before = await connections();
    for (let retryDelay = 1; retryDelay <= 10; retryDelay += 1) {
      await new Redlock(clients, { ...PATIENT, retryDelay }).using(['a'], LONG, async () => {});
    }

    expect(await connections()).to.equal(before + 1);
  });

  it('closes its connection when the clients close', async () => {
    await new Redlock(clients, PATIENT).acquire(['a'], LONG);
    for (const client of clients) client.disconnect();

    await until(async () => (await connections()) === 0, 'no connection is left');
  });

  it('closes its connection when a redis 3 client closes', async () => {
    const { createClient } = createRequire(__filename)('redis3') as {
      createClient: (port?: number, host?: string) => RedisClient & { readonly quit: () => unknown };
    };
    const client = createClient(masters[0]?.port, masters[0]?.host);
    await new Redlock([client], PATIENT).acquire(['a'], LONG);
    for (const other of clients) other.disconnect();
    client.quit();

    await until(async () => (await connections()) === 0, 'no connection is left');
  });

  it('reconnects when its clients do, as in a serverless function', async () => {
    const redlock = new Redlock(clients, PATIENT);
    const [client] = clients;
    // A leaked listener per run would trigger Node's warning about more than ten listeners.
    for (let run = 0; run < 12; run += 1) {
      await redlock.using(['a'], LONG, async () => {});
      client?.disconnect();
      await until(() => client?.status === 'end', 'the client has ended');
      await client?.connect();
    }

    await redlock.using(['a'], LONG, async () => {});
  });

  it('gets a lock as soon as it is released, without waiting for the next retry', async () => {
    const redlock = new Redlock(clients, { retryDelay: LONG, retryJitter: 0 });
    const lock = await redlock.acquire(['a'], LONG);
    const next = redlock.acquire(['a'], LONG);
    await until(async () => (await clients[0]?.exists('redlock:waiting:a')) === 1, 'the next caller waits');
    await lock.release();

    expect((await next).value).to.equal(await clients[0]?.get('a'));
  });

  it('locks a resource that is named twice, and releases it', async () => {
    const lock = await new Redlock(clients, PATIENT).acquire(['a', 'a'], LONG);
    await lock.release();

    expect([lock.resources, await clients[0]?.exists('a')]).to.deep.equal([['a', 'a'], 0]);
  });

  it('reports an invalid duration as BAD_TTL rather than as contention', async () => {
    const error = await thrownBy(new Redlock(clients).acquire(['a'], 2 ** 53));

    expect(error).to.not.be.instanceOf(ExecutionError);
    expect(error).to.include({ code: 'BAD_TTL' });
  });

  it('applies the options of RedisLock, and shares a connection only between equal options', async () => {
    const before = await connections();
    for (const key_prefix of ['x:', 'y:', 'x:']) {
      const options = { key_prefix, logger: { warn: () => {} } };
      await new Redlock(clients, { options }).acquire([`a${await clients[0]?.incr('count')}`], LONG);
    }

    expect(await clients[0]?.keys('?:a*')).to.have.members(['x:a1', 'y:a2', 'x:a3']);
    expect(await connections()).to.equal(before + 2);
  });

  it('lets options.restart_guard end the warning that names it', async () => {
    const [warn, warnRaised] = [fake(), fake()];
    // A single master is never quarantined, so it causes no warning.
    const several = await startMasters(3);
    const own = several.map(({ host, port }) => new Redis({ host, port }));
    const raised = new Redlock(own, { options: { logger: { warn: warnRaised }, restart_guard: LONG } });
    const plain = new Redlock(own, { options: { logger: { warn } } });
    try {
      await raised.acquire(['a'], LONG);
      await plain.acquire(['b'], LONG);
    } finally {
      await plain.quit();
      await Promise.all(several.map((master) => master.stop()));
    }

    expect(String(warn.args)).to.include('options.restart_guard');
    expect(String(warnRaised.args)).not.to.include('options.restart_guard');
  });

  it('takes a setting that is missing from the option with the same meaning', () => {
    const options = { retries: '2', retryDelay: 30, retry_jitter: 4, drift_factor: 0.05 };

    expect(new Redlock(clients, { retryJitter: 7, options }).settings).to.eql({
      retryCount: 2,
      retryDelay: 30,
      retryJitter: 7,
      driftFactor: 0.05,
      automaticExtensionThreshold: 500,
    });
  });

  it('rejects invalid options in the constructor', () => {
    for (const options of [{ node_timeout: -1 }, { keyPrefix: 'misspelled' }, 'text']) {
      expect(() => new Redlock(clients, { options: options as object }))
        .to.throw()
        .with.property('code', 'BAD_OPTION');
    }
  });

  it('accepts automatic mocks, which have every method but no settings', async () => {
    const mock = createStubInstance(Redis);
    await new Redlock([mock], { options: { node_timeout: 1_000 } }).quit();

    expect(mock.quit.callCount).to.equal(1);
  });

  it('rejects custom scripts', () => {
    expect(() => new Redlock(clients, {}, { acquireScript: (script: string) => script })).to.throw('scripts');
  });

  it('accepts stub clients in a unit test that never locks', async () => {
    const quit = fake();
    await new Redlock([{ quit } as unknown as RedisClient]).quit();

    expect(quit.callCount).to.equal(1);
    expect(new Redlock([undefined as unknown as RedisClient]).clients.size).to.equal(1);
  });
});

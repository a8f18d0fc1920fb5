import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import Redlock from '../../../lib/redlock';
import type { Master } from '../../support/Master';
import { startMasters } from '../../support/masters';
import { GENEROUS_TIMEOUTS } from '../../support/timeouts';
import { promptly, rejectionOf } from '../../support/waiting';

const LONG = 60_000;

describe('The options of a Redlock', () => {
  let server: Master;
  let client: Redis;

  /** Options often come from environment variables, which the types do not allow for. */
  const create = (options: object, settings = {}): Redlock => new Redlock([client], { ...settings, options });

  before(async () => {
    [server] = (await startMasters(1)) as [Master];
  });
  beforeEach(async () => {
    client = new Redis({ host: server.host, port: server.port });
    await client.flushall();
  });
  afterEach(() => (client.status === 'end' ? undefined : new Redlock([client]).quit()));
  after(() => server.stop());

  it('supply the defaults of the settings, under every name that RedisLock accepts', () => {
    for (const options of [
      { retries: 2, retry_timeout: 30, retry_jitter: 4, drift_factor: 0.05 },
      { retryCount: '2', retryDelay: ' 30 ', retryJitter: '4', driftFactor: '.05' },
      { retry_count: 2, retry_delay: 30, retry_jitter: 4, drift_factor: 0.05 },
    ]) {
      expect(create(options).settings).to.include({ retryCount: 2, retryDelay: 30, retryJitter: 4, driftFactor: 0.05 });
      expect(create(options, { retryCount: 7 }).settings).to.include({ retryCount: 7, retryDelay: 30 });
    }
  });

  it('do not make the extension of a lost lock retry, because only an outage can end', async () => {
    const lock = await create(GENEROUS_TIMEOUTS, { retryCount: 1, retryDelay: LONG }).acquire(['key'], LONG);
    await client.del('key');

    expect(await promptly(rejectionOf(lock.extend(LONG)), 'it has failed')).to.include({ name: 'ExecutionError' });
  });

  for (const method of ['acquire', 'using'] as const) {
    it(`yield to the retries of a call to ${method}, as the settings of the instance do`, async () => {
      const redlock = create({ ...GENEROUS_TIMEOUTS, retries: 5 }, { retryCount: 3, retryDelay: 1, retryJitter: 0 });
      await client.set('key', 'another holder', 'PX', 10 * LONG);
      const args = [['key'], LONG, { retryCount: 1 }] as const;
      const call = method === 'acquire' ? redlock.acquire(...args) : redlock.using(...args, async () => {});

      expect(await call.catch((error: unknown) => error))
        .to.have.property('attempts')
        .with.lengthOf(2);
    });
  }

  it('yield to the drift factor of a call, as the settings of the instance do', async () => {
    const redlock = create({ ...GENEROUS_TIMEOUTS, drift_factor: 0.01 }, { driftFactor: 0.02 });
    const { expiration } = await redlock.acquire(['key'], LONG, { driftFactor: 0.4 });

    expect(expiration).to.be.at.most(Date.now() + 0.6 * LONG);
  });

  it('need clients, and a URI in their place is explained at the first call, without its password', async () => {
    const uri = `redis://user:secret@${server.host}:${server.port}`;
    for (const clients of [[uri], uri, [client, uri], ['']]) {
      const redlock = new Redlock(clients as never);
      const error = (await redlock.acquire(['key'], LONG).catch((reason: unknown) => reason)) as Error;

      expect(error).to.have.property('code', 'BAD_CONNECTION');
      expect(error.message).to.include('clients').and.include('RedisLock').and.not.include('secret');
    }
  });

  for (const blank of ['', ' ']) {
    describe(`count as not set if they are "${blank}", so that`, () => {
      it('the settings have their defaults', () => {
        const options = { retries: blank, retry_timeout: blank, retry_jitter: blank, drift_factor: blank };

        expect(create(options).settings).to.eql(create({}).settings);
      });

      it('a call waits for a stalled server, and keeps its connection', async () => {
        const warnings: string[] = [];
        const logger = { warn: (message: string) => void warnings.push(message) };
        const redlock = create({ node_timeout: blank, outage_timeout: blank, logger }, { retryCount: 0 });
        await redlock.acquire(['warm-up'], LONG);
        await server.pause();
        const [lock] = await Promise.all([redlock.acquire(['a'], LONG), sleep(800).then(() => server.resume())]);

        expect(await client.get('a')).to.equal(lock.value);
        expect(warnings).to.eql([]);
      });

      it('a lock outlasts its clients', async () => {
        const redlock = create(GENEROUS_TIMEOUTS);
        const lock = await redlock.acquire(['a'], LONG);
        await redlock.quit();
        client = client.duplicate();

        expect(await client.get('a')).to.equal(lock.value);
      });
    });
  }
});

import { expect } from 'chai';
import { Redis } from 'ioredis';
import type { ApplicationException } from 'pip-services4-commons-node';
import Redlock, { ResourceLockedError } from 'redlock';
import { Descriptor, RedisLock, References } from '../../../lib';
import type { Master } from '../../support/Master';
import { startMasters } from '../../support/masters';
import { until } from '../../support/until';
import { GENEROUS_TIMEOUTS } from '../../support/locks';

/** A TTL below twice node_timeout would cause a warning. */
const TTL_MS = 2 * GENEROUS_TIMEOUTS.node_timeout;

describe('A refused lock, in redlock and in this library', () => {
  let masters: readonly Master[];
  let clients: Redis[];
  let lock: RedisLock;
  /** The names of the counters, and of the methods of the logger and the tracer, in the order of the calls. */
  let counted: string[];
  let logged: string[];
  let traced: string[];

  const everywhere = (...command: readonly (string | number)[]): Promise<unknown[]> =>
    Promise.all(masters.map((master) => master.command(...command)));

  /** The errors that redlock emits for the refused acquire and for the release that follows it. */
  async function upstreamErrors(): Promise<readonly Error[]> {
    const redlock = new Redlock(clients, { retryCount: 0 });
    const errors: Error[] = [];
    redlock.on('error', (error: Error) => errors.push(error));
    const held = await redlock.acquire(['key'], TTL_MS).then(
      () => true,
      () => false,
    );
    expect(held).to.equal(false);
    // Two votes decide. The third one may come after the end of the round.
    await until(() => errors.length === 2 * masters.length, 'every master has refused twice');
    return errors;
  }

  /** A component that records the names of the methods that are called on it. */
  const recorder = (calls: string[]): object =>
    new Proxy(
      {},
      { get: (_target, name) => (first: unknown) => calls.push(typeof first === 'string' ? first : String(name)) },
    );

  before(async () => {
    masters = await startMasters(3);
  });
  beforeEach(async () => {
    await everywhere('FLUSHALL');
    clients = masters.map(({ host, port }) => new Redis({ host, port }));
    await Promise.all(clients.map((client) => client.ping()));
    counted = [];
    logged = [];
    traced = [];
    lock = new RedisLock();
    lock.configure({ connections: masters.map(({ host, port }) => ({ host, port })), options: GENEROUS_TIMEOUTS });
    lock.setReferences(
      References.fromTuples(
        new Descriptor('test', 'logger', 'own', 'default', '1.0'),
        recorder(logged),
        new Descriptor('test', 'counters', 'own', 'default', '1.0'),
        recorder(counted),
        new Descriptor('test', 'tracer', 'own', 'default', '1.0'),
        recorder(traced),
      ),
    );
    await lock.open(null);
  });
  afterEach(async () => {
    await lock.close(null);
    for (const client of clients) client.disconnect();
  });
  after(async () => {
    await Promise.all(masters.map((master) => master.stop()));
  });

  describe('when another client holds the lock', () => {
    beforeEach(() => everywhere('SET', 'key', 'another', 'PX', TTL_MS));

    it('redlock emits an error for every refused vote, and again for the release', async () => {
      for (const error of await upstreamErrors()) expect(error).to.be.instanceOf(ResourceLockedError);
    });

    it('this library counts one refusal, and logs no error', async () => {
      for (const seen of [logged, counted, traced]) seen.length = 0;

      expect(await lock.tryAcquireLock(null, 'key', TTL_MS)).to.equal(false);
      expect(counted).to.eql(['redlock.attempted', 'redlock.refused']);
      expect([...logged, ...traced]).to.eql([]);
    });
  });

  describe('when the key holds other data', () => {
    beforeEach(() => everywhere('HSET', 'key', 'field', 'value'));

    it('redlock reports a held lock', async () => {
      const dataError = (await upstreamErrors())[0];
      await everywhere('DEL', 'key');
      await everywhere('SET', 'key', 'another');
      const lockError = (await upstreamErrors())[0];

      expect(dataError).to.be.instanceOf(ResourceLockedError);
      expect(dataError?.message).to.equal(lockError?.message);
    });

    it('this library throws NO_QUORUM with the key, the type of its data and the masters', async () => {
      const error: unknown = await lock.tryAcquireLock(null, 'key', TTL_MS).catch((thrown: unknown) => thrown);

      expect((error as ApplicationException).code).to.equal('NO_QUORUM');
      const named = masters.filter(({ port }) =>
        (error as ApplicationException).details
          .getAsString('masters')
          .match(`127.0.0.1:${port}: foreign-key \\("key" [^)]*hash`),
      );
      expect(named, 'two of three masters decide the round').to.have.length.at.least(2);
      expect(await everywhere('HGET', 'key', 'field'), 'the data is left alone').to.eql(['value', 'value', 'value']);
    });
  });
});

import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { inspect } from 'node:util';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { BadRequestException, ConfigException } from 'pip-services4-commons-node';
import { instrumentation } from '../../../lib/observe/telemetry';
import Redlock, { ExecutionError, type Lock } from '../../../lib/redlock';
import { collectGarbage } from '../../support/collectGarbage';
import { INDIRECTIONS } from '../../support/indirections';
import { GENEROUS_TIMEOUTS, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';

describe('A Redlock in an application', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  let client: Redis;

  const create = (options: object = {}, clients: object[] = [client]): Redlock =>
    new Redlock(clients as Redis[], { retryCount: 0, options: { ...GENEROUS_TIMEOUTS, ...options } });

  beforeEach(() => void (client = new Redis(masters[0]?.uri ?? '')));
  afterEach(() => (client.status === 'end' ? undefined : new Redlock([client]).quit()));

  for (const [title, indirect] of Object.entries(INDIRECTIONS)) {
    it(`locks, extends, releases and reports contention through ${title}`, async () => {
      const redlock = indirect(create());
      const errors: string[] = [];
      redlock.on('error', ({ name }) => errors.push(name));

      const lock = await (await redlock.acquire(['a'], LONG / 2)).extend(LONG);
      await redlock.acquire(['a'], LONG).catch(() => {});
      await lock.release();

      expect(errors).to.eql(['ResourceLockedError']);
      expect(await redlock.using(['a'], LONG, () => client.exists('a'))).to.equal(1);
    });
  }

  it('prints no password of its settings or options', () => {
    const settings: object = { password: 'hunter2', options: { logger: { warn() {}, password: 'hunter2' } } };

    expect(inspect(new Redlock([client], settings), { depth: 20, showHidden: true })).not.to.include('hunter2');
  });

  it('rejects a resource without text, which would name one lock for all such values, or the wrong key', async () => {
    const missing: unknown[] = [undefined, null, false, ['user', undefined], Date.now, Object.create(null)];
    const resources = [...missing, Buffer.from([0xff, 1]), new Uint8Array(1), { id: 1 }, Promise.resolve('a')];

    for (const resource of resources as string[])
      await thrownBy(create().acquire([resource], LONG), BadRequestException, 'BAD_KEY');
  });

  it('checks a client in the constructor, but one behind a proxy at the first call', async () => {
    const options = { keyPrefix: 'misspelled' };
    const redlock = create(options, [new Proxy(client, {})]);

    expect(() => create(options)).to.throw(ConfigException, 'keyPrefix');
    await thrownBy(redlock.acquire(['a'], LONG), ConfigException, 'BAD_OPTION');
  });

  class Wrapper {
    evalsha(): void {}
  }
  for (const [title, wrapper] of Object.entries({
    'a wrapper with the methods of a client': { duplicate() {}, evalsha() {} },
    'a wrapper with only the commands of redlock': new Wrapper(),
    'a client with a custom Connector': { duplicate() {}, evalsha() {}, options: { Connector: Object } },
  })) {
    it(`advises a client and not a URI in place of ${title}`, async () => {
      const call = async (): Promise<Lock> => create({}, [client, wrapper]).acquire(['a'], LONG);
      const { message } = await thrownBy(call(), ConfigException, 'BAD_CONNECTION');

      expect(message).to.include('connections.1').and.include('new Redlock([new Redis(uri)])');
      expect(message).not.to.include('redis://');
    });
  }

  it('keeps the explanation for a wrong option beside a wrapper', async () => {
    const wrapper = Object.assign(new Wrapper(), { host: '127.0.0.1', port: 1 });
    const call = create({ keyPrefix: 'a' }, [wrapper]).acquire(['a'], LONG);

    await thrownBy(call, ConfigException, 'BAD_OPTION');
  });

  it('refuses a lock if the client behind a proxy has ended before the first call', async () => {
    const ended = client.duplicate();
    const redlock = create({}, [new Proxy(ended, {})]);
    await Promise.all([ended.quit(), once(ended, 'end')]);

    expect(await redlock.acquire(['a'], LONG).catch((error: unknown) => error)).to.be.instanceOf(ExecutionError);
  });

  it('keeps the explanation for an argument that is no client', async () => {
    const call = create({}, [Promise.resolve(client)]).acquire(['a'], LONG);

    expect((await thrownBy(call, ConfigException, 'BAD_CONNECTION')).message).to.include('Promise');
  });

  it('uses a wrapper that has the address of its server', async () => {
    const wrapper = Object.assign(new Wrapper(), { host: masters[0]?.host, port: masters[0]?.port, quit() {} });
    const redlock = create({}, [Object.defineProperty(wrapper, 'quit', { enumerable: false })]);

    expect(await redlock.using(['a'], LONG, () => client.exists('a')).finally(() => redlock.quit())).to.equal(1);
  });

  describe('that takes thousands of locks', () => {
    const COUNT = 2_500;

    async function acquireMany<T>(redlock: Redlock, keep: (lock: object) => T): Promise<T[]> {
      const kept: T[] = [];
      while (kept.length < COUNT) {
        const keys = Array.from({ length: 100 }, (_, index) => `key/${kept.length + index}`);
        kept.push(...(await Promise.all(keys.map((key) => redlock.acquire([key], LONG).then(keep)))));
      }
      return kept;
    }

    /** The number of leases that the library can still reach, which is also the gauge `redlock.held`. */
    function heldCount(): number {
      collectGarbage();
      return [...instrumentation.openLocks].at(-1)?.read().held ?? NaN;
    }

    it('keeps none in memory that the program has dropped, except the latest', async () => {
      await acquireMany(create(), () => null);

      await until(() => heldCount() <= 1_024, 'the leases are garbage-collected');
      expect(await client.dbsize()).to.equal(COUNT);
    });

    it('counts, extends and releases those that the program has kept', async () => {
      const locks = await acquireMany(create(), (lock) => lock as Lock);
      await nextTurn();

      expect(heldCount()).to.equal(COUNT);
      await (await locks.shift()?.extend(LONG))?.release();
      expect([heldCount(), await client.dbsize()]).to.eql([locks.length, COUNT - 1]);
    });

    it('differs from a RedisLock, whose local calls wait behind a dropped lease', async () => {
      const lock = await locks.opener(masters)();
      await Promise.all(
        Array.from({ length: COUNT }, (_, index) => lock.acquireLease(null, `key/${index}`, LONG).then(() => null)),
      );
      await nextTurn();

      expect(heldCount()).to.equal(COUNT);
    });
  });
});

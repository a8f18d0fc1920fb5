import { expect } from 'chai';
import { Redis } from 'ioredis';
import { ConfigException } from 'pip-services4-commons-node';
import { campaign, isRefusal, oncePer, type RedisLock, Redlock, shutDownOnSignal, singleFlight } from '../../../lib';
import { addressesOf, GENEROUS_TIMEOUTS, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { inBackground, rejectionOf } from '../../support/waiting';

for (const size of [1, 3]) {
  describe(`On ${size} masters,`, () => {
    const locks = useLocks();
    const masters = useMasters(size);
    const options = { ...GENEROUS_TIMEOUTS, logger: { warn(): void {} } };
    let lock: RedisLock;
    beforeEach(async () => void (lock = await locks.opener(masters)(options)));

    async function withRedlock<T>(use: (redlock: Redlock) => Promise<T>): Promise<T> {
      const clients = addressesOf(masters).map((address) => new Redis(address));
      const redlock = new Redlock(clients, { options });
      return await use(redlock).finally(() => redlock.quit());
    }

    describe('isRefusal', () => {
      const callers: Readonly<Record<string, (work: () => Promise<unknown>) => Promise<unknown>>> = {
        withLock: (work) => lock.mutex('key').withLock(work),
        'RedisLock.withLock': (work) => lock.withLock(null, 'key', LONG, work),
        oncePer: (work) => oncePer(lock.mutex('key'), LONG, work),
        campaign: (work) => campaign(lock.mutex('key'), work),
        'a flight': (compute) => singleFlight(lock)('key', { get: () => null, compute }),
        'the drop-in class': (work) => withRedlock((redlock) => redlock.using(['key'], LONG, work)),
      };

      for (const [name, call] of Object.entries(callers)) {
        it(`turns false when the error of an inner lock leaves the callback of ${name}`, async () => {
          await lock.mutex('busy').acquire();
          let wasRefusal = false;
          const work = async (): Promise<never> => {
            const error = await rejectionOf(lock.mutex('busy').acquire({ timeout: 0 }));
            wasRefusal = isRefusal(error);
            throw error;
          };
          const error = await rejectionOf(call(work));

          expect(error).to.include({ code: 'LOCK_TIMEOUT', status: 500 });
          expect([wasRefusal, isRefusal(error)]).to.eql([true, false]);
        });

        if (name === 'the drop-in class' || name === 'campaign') continue;
        it(`is true for ${name} after close`, async () => {
          await lock.close();

          expect(isRefusal(await rejectionOf(call(() => expect.fail('started'))), 'NOT_OPENED')).to.equal(true);
        });
      }

      it('is true in an outage, but not for an extension or a forced release, which may have had an effect', async () => {
        const lease = await lock.mutex('held').acquire();
        await Promise.all(masters.map((master) => master.kill()));
        const refused = await rejectionOf(lock.mutex('key').withLock(() => expect.fail('started'), { timeout: 0 }));
        const notExtended = await rejectionOf(lease.extend(LONG));
        const notReleased = await rejectionOf(lock.forceRelease('held'));

        for (const error of [refused, notExtended, notReleased]) expect(error).to.include({ code: 'NO_QUORUM' });
        expect([refused, notExtended, notReleased].map((error) => isRefusal(error))).to.eql([true, false, false]);
      });

      it('is true for a nested callback that has not had its turn', async () => {
        const mutex = lock.mutex('key');
        await using within = await mutex.acquire();
        const [started, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
        const sibling = inBackground(mutex.withLock(() => (started.resolve(), finished.promise), { within }));
        await started.promise;
        const error = await rejectionOf(mutex.withLock(() => expect.fail('started'), { within, timeout: 0 }));
        finished.resolve();
        await sibling;

        expect(isRefusal(error, 'LOCK_TIMEOUT')).to.equal(true);
      });

      it('stays false for an error that has left a callback, and then ends another call', async () => {
        await lock.mutex('busy').acquire();
        const error = await rejectionOf(lock.mutex('key').withLock(() => lock.mutex('busy').acquire({ timeout: 0 })));

        expect(await rejectionOf(lock.mutex('key').acquire(AbortSignal.abort(error) as object))).to.equal(error);
        expect(isRefusal(error)).to.equal(false);
      });

      it('is false for a mistake in the arguments, and for any other value', async () => {
        const mistake = await rejectionOf(lock.mutex('redlock:guard').acquire());
        const values = [mistake, new Error('LOCK_TIMEOUT'), { code: 'LOCK_TIMEOUT' }, 'LOCK_TIMEOUT', null, undefined];

        expect(mistake).to.include({ code: 'BAD_KEY' });
        expect(values.filter((value) => isRefusal(value))).to.eql([]);
      });
    });

    describe('stopOn is refused by name in', () => {
      const given = { stopOn: new AbortController().signal } as never;
      const work = (): never => expect.fail('started');
      const calls: Readonly<Record<string, () => unknown>> = {
        adoptLease: async () => lock.adoptLease((await lock.mutex('key').acquire()).handOver(), given),
        close: () => lock.close(null, given),
        oncePer: () => oncePer(lock.mutex('key'), LONG, work, given),
        campaign: () =>
          campaign(lock.mutex('key'), work, { signal: AbortSignal.abort(), ...(given as object) } as never),
        singleFlight: () => singleFlight(lock, given),
        'a flight': () => singleFlight(lock)('key', { get: work, compute: work, ...(given as object) }),
        shutDownOnSignal: () => shutDownOnSignal(lock, given),
        'acquire of the drop-in class': () => withRedlock((redlock) => redlock.acquire(['key'], LONG, given)),
        'using of the drop-in class': () => withRedlock((redlock) => redlock.using(['key'], LONG, given, work)),
      };

      for (const [name, call] of Object.entries(calls)) {
        it(name, async () => {
          const { message } = await thrownBy(Promise.try(call), ConfigException, 'BAD_OPTION');
          expect(message).to.include('stopOn');
        });
      }
    });
  });
}

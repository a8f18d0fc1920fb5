import { expect } from 'chai';
import { Redis } from 'ioredis';
import { RedisLock } from '../../../lib';
import { type LockConfig, parseConfig } from '../../../lib/config/LockConfig';
import { haveSameSettings } from '../../../lib/config/reconfiguration';
import { nextTick } from '../../support/fakeTimers';
import { addressesOf, collectWarnings, GENEROUS_TIMEOUTS, LONG, useMasters, valuesOn } from '../../support/locks';

describe('A further call of configure', () => {
  const masters = useMasters(1);
  let lock: RedisLock;
  let logged: string[];

  const complete = (options: object = {}, more: object = {}): object => ({
    connections: addressesOf(masters),
    options: { ...GENEROUS_TIMEOUTS, ...options },
    ...more,
  });
  const warnings = (): Promise<string[]> => nextTick().then(() => logged.filter((text) => text.includes('configure')));
  const createClient = (keyPrefix = ''): Redis =>
    new Redis({ ...addressesOf(masters)[0], keyPrefix, lazyConnect: true });

  /** A container supplies its loggers only after it has configured the component. */
  function openAfter(...configs: readonly object[]): Promise<void> {
    for (const config of configs) lock.configure(config);
    lock.setReferences(collectWarnings(logged));
    return lock.open();
  }

  beforeEach(() => {
    lock = new RedisLock();
    logged = [];
  });
  afterEach(() => lock.close());

  describe('before open', () => {
    it('is refused if it drops the prefix of a first step, and applies once it repeats that', async () => {
      lock.configure({ options: { key_prefix: 'shop:' } });
      expect(() => lock.configure(complete())).to.throw(/options\.key_prefix.*Stop all processes/);
      await openAfter(complete({ key_prefix: 'shop:' }));
      await lock.acquireLock(null, 'order', LONG);

      expect(await valuesOn(masters, 'shop:order')).not.to.include(null);
    });

    for (const [name, value] of Object.entries({ key_prefix: 'a', quorum: 1, restart_guard: 1, drift_factor: 0.1 })) {
      it(`is refused if it drops ${name}, even if the first call was complete`, () => {
        lock.configure(complete({ [name]: value }));

        expect(() => lock.configure(complete()))
          .to.throw(`options.${name}`)
          .with.property('code', 'BAD_OPTION');
      });
    }

    const HARMLESS: Record<string, () => object[]> = {
      'a default is left out': () => [{ options: { quorum: 'majority', restart_guard: 60_000 } }, complete()],
      'the default is asked for': () => [complete({ quorum: 1 }), complete({ quorum: 'majority' })],
      'the prefix is emptied': () => [complete({ key_prefix: 'a' }), complete({ key_prefix: '' })],
      'an alias replaces the option': () => [{ options: { retries: 7 } }, complete({ retryCount: 8 })],
      'a reload removes an option that is not about safety': () => [complete({ retries: 7 }), complete()],
      'a client now supplies the prefix': () => [
        complete({ key_prefix: 'a' }),
        complete({}, { connections: [createClient('a')] }),
      ],
    };
    for (const [title, configs] of Object.entries(HARMLESS)) {
      it(`is quiet if ${title}`, async () => {
        await openAfter(...configs());

        expect(await warnings()).to.eql([]);
      });
    }
  });

  describe('on an open lock', () => {
    const CHANGES: Record<string, () => object> = {
      'an option': () => complete({ retries: 7 }),
      'a connection': () => complete({}, { connections: [{ ...addressesOf(masters)[0], db: 1 }] }),
      'a credential': () => complete({}, { credential: { password: 'rotated' } }),
    };
    for (const [title, changed] of Object.entries(CHANGES)) {
      it(`warns once that a change of ${title} does not apply`, async () => {
        await openAfter(complete());
        for (let reload = 0; reload < 2; reload += 1) {
          lock.configure(changed());
          expect(await warnings()).to.have.lengthOf(1);
        }
      });
    }

    it('tells another client from the same one', async () => {
      const config = complete({}, { connections: [createClient()] });
      await openAfter(config);
      lock.configure(config);
      expect(await warnings()).to.eql([]);
      lock.configure({ ...config, connections: [createClient()] });

      expect(await warnings()).to.have.lengthOf(1);
    });

    it('notices a change of the TLS settings that the connections share', () => {
      const withName = (servername: string): LockConfig =>
        parseConfig({ connections: 'rediss://a', tls: { servername } });

      expect(['a', 'b'].map((name) => haveSameSettings(withName('a'), withName(name)))).to.eql([true, false]);
    });

    it('warns if the lock was still connecting', async () => {
      const opened = openAfter(complete());
      lock.configure(complete({ retries: 7 }));
      await opened;

      expect(await warnings()).to.have.lengthOf(1);
    });

    it('is quiet if the settings are equal', async () => {
      await openAfter(complete({ retries: 7, quorum: 1 }));
      lock.configure(complete({ quorum: '1', retries: 7 }));

      expect(await warnings()).to.eql([]);
    });

    it('is quiet if close follows at once, and the next open applies the settings', async () => {
      await openAfter(complete());
      await Promise.resolve(complete({ key_prefix: 'new:' })).then((config) => lock.configure(config));
      await lock.close();
      await lock.open();
      await lock.acquireLock(null, 'order', LONG);

      expect(await warnings()).to.eql([]);
      expect(await valuesOn(masters, 'new:order')).not.to.include(null);
    });
  });
});

import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { addressesOf, thrownBy, useLocks, useMasters } from '../../support/locks';

/** A method without type checks, as plain JavaScript calls it. */
type Call = (this: RedisLock, ...args: readonly unknown[]) => unknown;

describe('Configuration that is passed as an extra argument', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const options = { key_prefix: 'shop:' };
  const uri = (): string => `redis://127.0.0.1:${masters[0]?.port}`;

  const calls: readonly (readonly [title: string, call: (lock: RedisLock) => unknown])[] = [
    ['configure(uri, options)', (lock) => (lock.configure as Call).call(lock, uri(), options)],
    ['open(options)', (lock) => (lock.open as Call).call(lock, options)],
    ['open({ options })', (lock) => (lock.open as Call).call(lock, { options })],
    ['open(null, { options })', (lock) => (lock.open as Call).call(lock, null, { options })],
  ];
  for (const [title, call] of calls) {
    it(`is rejected, because it would have no effect: ${title}`, async () => {
      const lock = locks.create({ connection: uri() });
      const { message } = await thrownBy((async () => void (await call(lock)))(), ConfigException, 'BAD_OPTION');

      expect(message).to.include('options: { ');
      expect(lock.isOpen()).to.equal(false);
    });
  }

  it('is not confused with the extra arguments of forEach, or with an unusual context', async () => {
    const lock = locks.create({ connections: addressesOf(masters) });
    [uri()].forEach((value, ...rest) => (lock.configure as Call).call(lock, value, ...rest));
    await (lock.open as Call).call(lock, { user: 'x', host: 'web-1' }, 0);
    class Service {
      readonly options = { port: 80 };
    }
    await (lock.open as Call).call(lock, new Service());

    expect(lock.isOpen()).to.equal(true);
  });
});

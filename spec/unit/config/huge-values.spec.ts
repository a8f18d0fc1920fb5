import { parseArgs } from 'node:util';
import { expect } from 'chai';
import { ConfigParams, RedisLock, Redlock } from '../../../lib';

const LIST = new Array<never>(2 ** 31);
const TEXT = 'x'.repeat(10_000_000);
const URI = 'redis://a:6379';

describe('A huge value gets a short refusal', () => {
  const calls: Readonly<Record<string, () => unknown>> = {
    'as the configuration': () => new RedisLock(LIST),
    'as the connections': () => new RedisLock({ connections: LIST }),
    'as a list of Sentinels': () => new RedisLock({ connection: { sentinels: LIST, master_name: 'locks' } }),
    'as the credentials': () => new RedisLock({ connections: URI, credentials: LIST }),
    'as a list of tuples': () => ConfigParams.fromTuples(LIST),
    'as the clients of the drop-in class': () => new Redlock(LIST),
    'as an option': () => new RedisLock(URI, { ttl: TEXT as never }),
    'as the owner': () => new RedisLock(URI, { owner: TEXT }),
    'as a port': () => new RedisLock({ connection: { host: 'a', port: TEXT as never } }),
    'as the TTL of a call': () => new RedisLock(URI).mutex('key', { ttl: TEXT as never }),
    'as a flag of a call': () => new RedisLock(URI).mutex('key', { fencing: TEXT as never }),
    "as the name of a call's option": () => new RedisLock(URI).mutex('key', { [TEXT]: 1 }),
    'as the permits of a semaphore': () => new RedisLock(URI).semaphore('key', TEXT as never),
  };

  for (const [name, call] of Object.entries(calls)) {
    it(name, () => {
      const isShort = (error: Error): boolean =>
        'code' in error && JSON.stringify([error, error.message]).length < 9_000;

      expect(call).to.throw().that.satisfies(isShort);
    });
  }
});

describe('An empty section without a prototype, as from parseArgs,', () => {
  it('is accepted', () => {
    const { values } = parseArgs({ args: [], options: {} });

    expect(new RedisLock(URI, values).isOpen()).to.equal(false);
    expect(new RedisLock({ connections: URI, options: values, credential: values }).isOpen()).to.equal(false);
    expect(new RedisLock(ConfigParams.fromTuples('connections', URI, 'options', values)).isOpen()).to.equal(false);
  });
});

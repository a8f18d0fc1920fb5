import { expect } from 'chai';
import { type ApplicationException, ConfigException, ConnectionException } from 'pip-services4-commons-node';
import { Descriptor, References, type RedisLock } from '../../../lib';
import { RedisServer } from '../../support/RedisServer';
import { addressesOf, collectErrors, FAILING_OPEN, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';

const NAMES = ['primary-a', 'primary-b', 'primary-c'] as const;
const OPTIONS = { node_timeout: LONG, connect_timeout: LONG };
const WRONG_CREDENTIALS = { username: 'nobody', password: 'wrong' };

describe('The name of a connection', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const addresses = (): readonly string[] => addressesOf(masters).map(({ host, port }) => `${host}:${port}`);
  const named = (): Readonly<Record<string, object>> => {
    const sections = addressesOf(masters).map((address, index) => [String(NAMES[index]), address] as const);
    return Object.fromEntries<object>(sections);
  };
  const setAclRule = async (rule: string): Promise<void> => {
    await Promise.all(masters.map((master) => master.command('ACL', 'SETUSER', 'default', rule)));
  };
  /** Asserts that the message names each connection, while the details have only the addresses. */
  const expectAllNames = ({ message, details }: ApplicationException): void => {
    for (const [index, address] of addresses().entries()) expect(message).to.contain(`${NAMES[index]} (${address})`);
    const answers = details.getAsString('masters').split('; ');
    expect(answers.map((answer) => answer.slice(0, answer.indexOf(': ')))).to.deep.equal(addresses());
  };

  type FailingCall = () => Promise<unknown>;
  const failures: readonly (readonly [title: string, begin: (lock: RedisLock) => Promise<FailingCall>])[] = [
    ['an acquire fails', (lock: RedisLock) => Promise.resolve(() => lock.acquireLock('123', 'key', LONG, 0))],
    [
      'an extension fails',
      async (lock: RedisLock) => {
        const lease = await lock.acquireLease('123', 'key', LONG);
        return () => lease.extend(LONG);
      },
    ],
    [
      'an adoption fails',
      async (lock: RedisLock) => {
        const handedOver = (await lock.acquireLease('123', 'key', LONG)).handOver();
        return () => lock.adoptLease('123', handedOver);
      },
    ],
  ];
  for (const [title, prepare] of failures) {
    it(`is in the message when ${title}`, async () => {
      const fail = await prepare(await locks.open({ connections: named(), options: OPTIONS }));
      await setAclRule('-evalsha');
      try {
        expectAllNames(await thrownBy(fail(), ConnectionException, 'NO_QUORUM'));
      } finally {
        await setAclRule('+evalsha');
      }
    });
  }

  it('is in the logged error when a release is not confirmed', async () => {
    const errors: ApplicationException[] = [];
    const lock = await locks.open({ connections: named(), options: OPTIONS }, collectErrors(errors));
    await lock.acquireLock('123', 'key', LONG);
    await setAclRule('-evalsha');
    await lock.releaseLock('123', 'key').finally(() => setAclRule('+evalsha'));

    expect(errors.map(({ code }) => code)).to.deep.equal(['NO_QUORUM']);
    errors.forEach(expectAllNames);
  });

  it('is in the message when an open fails', async () => {
    const lock = locks.create({ connections: named(), credential: WRONG_CREDENTIALS, options: OPTIONS });
    expectAllNames(await thrownBy(lock.open('123'), ConnectionException, 'NO_QUORUM'));
  });

  it('is in the message when two connections lead to one server', async () => {
    const server = await RedisServer.start();
    const { port } = server;
    try {
      const connections = { a: { host: '127.0.0.1', port }, b: { host: 'localhost', port } };
      const lock = locks.create({ connections, options: FAILING_OPEN });
      const { message, details } = await thrownBy(lock.open('123'), ConfigException, 'DUPLICATE_MASTER');
      const labels = [`a (127.0.0.1:${port})`, `b (localhost:${port})`];
      const [duplicate, original] = details.getAsString('address') === `127.0.0.1:${port}` ? labels : labels.reverse();
      expect(message.match(/\b[ab] \(\S+\)/g)).to.deep.equal([duplicate, original]);
    } finally {
      await server.stop();
    }
  });

  for (const [title, source] of [
    ['a list', () => ({ connections: addressesOf(masters) })],
    ['a list from discovery', () => ({ connection: { discovery_key: 'k' } })],
  ] as const) {
    it(`is replaced by the address when the connection has none: ${title}`, async () => {
      const discovery = { resolveAll: async () => addressesOf(masters) };
      const references = References.fromTuples(new Descriptor('app', 'discovery', 'x', 'y', '1.0'), discovery);
      const lock = locks.create({ ...source(), credential: WRONG_CREDENTIALS, options: OPTIONS }, references);
      const { message } = await thrownBy(lock.open('123'), ConnectionException, 'NO_QUORUM');
      const [a, b, c] = addresses();
      expect(message).to.contain(`. ${a}, ${b} and ${c}: wrong-password (`);
    });
  }
});

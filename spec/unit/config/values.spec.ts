import { expect } from 'chai';
import { parseConfig } from '../../../lib/config/LockConfig';
import { resolveMasters } from '../../../lib/config/resolveMasters';
import { PASS_THE_CLIENT } from '../../../lib/contract/configErrors';
import { ConfigParams } from '../../../lib/contract/ConfigParams';
import { Descriptor } from '../../../lib/contract/Descriptor';
import { References } from '../../../lib/contract/References';
import { configErrorOf } from '../../support/configErrorOf';

const passwordOf = (): string => 'hunter2';
class Provider {}

/** Returns the expected message. For a password, it also says where a function is allowed. */
const expectedMessage = (key: string, problem: string): string => {
  if (!problem.endsWith('is a function')) return `${key} ${problem}`;
  if (key.endsWith('checkServerIdentity')) return `${key} ${problem}. ${PASS_THE_CLIENT}`;
  const provider = 'To supply a password from a function, use credential.password in a plain object';
  return `${key} ${problem}. ${key.endsWith('password') ? provider : 'Call it and pass the result'}`;
};

describe('A value that cannot be converted to text', () => {
  const functions: [title: string, value: unknown, problem: string][] = [
    ['a function', passwordOf, 'must be a value, but is a function'],
    ['an async function', async () => passwordOf(), 'must be a value, but is a function'],
    ['a class', Provider, 'must be a value, but is a function'],
    ['a Promise', Promise.resolve('hunter2'), 'is a Promise. Await it and pass the result'],
    ['an object with a then method', { then: passwordOf }, 'is a Promise. Await it and pass the result'],
  ];
  const settings: [key: string, code: string, source: (value: unknown) => Record<string, unknown>][] = [
    ['connection.password', 'BAD_CONNECTION', (value) => ({ connection: { host: 'a', password: value } })],
    ['connections.0.host', 'BAD_CONNECTION', (value) => ({ connections: [{ host: value }] })],
    ['connections.1', 'BAD_CONNECTION', (value) => ({ connections: ['redis://a', value] })],
    ['connections', 'BAD_CONNECTION', (value) => ({ connections: value })],
    ['host', 'BAD_CONNECTION', (value) => ({ host: value })],
    ['connection.tls.ca.0', 'BAD_CONNECTION', (value) => ({ connection: { host: 'a', tls: { ca: [value] } } })],
    [
      'connection.tls.checkServerIdentity',
      'BAD_CONNECTION',
      (value) => ({ 'connection.tls.checkServerIdentity': value }),
    ],
    ['credential.username', 'BAD_CONNECTION', (value) => ({ host: 'a', credential: { username: value } })],
    ['options.key_prefix', 'BAD_OPTION', (value) => ({ host: 'a', options: { key_prefix: value } })],
    ['options', 'BAD_OPTION', (value) => ({ host: 'a', options: value })],
  ];
  for (const [title, value, problem] of functions) {
    for (const [key, code, source] of settings) {
      it(`is rejected as ${key} when it is ${title}`, async () => {
        for (const given of [() => source(value), () => ConfigParams.fromValue(source(value))]) {
          const error = await configErrorOf(() => parseConfig(given()));
          expect([error.code, error.message]).to.deep.equal([code, expectedMessage(key, problem)]);
          expect(error.details.getAsString('key')).to.equal(key);
        }
      });
    }

    it(`is rejected by the methods of ConfigParams when it is ${title}`, async () => {
      const actions = [
        () => ConfigParams.fromTuples('host', 'a', 'password', value),
        () => new ConfigParams({ password: value }),
        () => new ConfigParams().put('password', value),
        () => new ConfigParams().setAsObject('password', value),
      ];
      for (const action of actions)
        expect((await configErrorOf(action)).message).to.equal(expectedMessage('password', problem));
    });

    it(`is rejected in a result of discovery or a credential store when it is ${title}`, async () => {
      const references = References.fromTuples(
        new Descriptor('app', 'discovery', 'memory', 'd', '1.0'),
        { resolveAll: async () => [{ host: value }] },
        new Descriptor('app', 'credential-store', 'memory', 's', '1.0'),
        { lookup: async () => ({ password: value }) },
      );
      const resolve = (source: Record<string, unknown>): unknown =>
        resolveMasters(null, parseConfig(source), references);
      const found = await configErrorOf(() => resolve({ connections: { x: { discovery_key: 'k' } } }));
      expect(found.message).to.equal(expectedMessage('connections.x.host', problem));
      const stored = await configErrorOf(() => resolve({ host: 'a', credential: { store_key: 'k' } }));
      expect(stored.message).to.equal(expectedMessage('credential.password', problem));
    });
  }

  it('is rejected when the whole configuration is a Promise', async () => {
    const error = await configErrorOf(() => parseConfig(Promise.resolve({ host: 'a' })));
    expect(error.code).to.equal('BAD_OPTION');
    expect(error.message).to.equal('The configuration is a Promise. Await it and pass the result');
  });

  it('is rejected when it is a Map or a Set, or a Promise that was already converted to a string', async () => {
    const host = [new Map([['a', 1]]), new Set(['a']), '[object Promise]'];
    for (const each of host) {
      const error = await configErrorOf(() => parseConfig({ connections: [{ host: each }] }));
      expect(error.code).to.equal('BAD_CONNECTION');
      expect(error.message).to.match(
        /^connections\.0\.host is '\[object \w+\]', but must be a value or a plain object/,
      );
    }
    const error = await configErrorOf(() => parseConfig({ options: { ttl: new Map() } }));
    expect(error.code).to.equal('BAD_OPTION');
  });

  it('does not include a URL and a Buffer, which are accepted', async () => {
    const [master] = await resolveMasters(
      null,
      parseConfig({ connection: { uri: new URL('redis://a:1'), password: Buffer.from('p') } }),
      null,
    );
    expect([master?.address, master?.password?.reveal()]).to.deep.equal(['a:1', 'p']);
  });
});

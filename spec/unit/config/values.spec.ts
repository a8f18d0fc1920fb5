import { expect } from 'chai';
import { parseConfig } from '../../../lib/config/LockConfig';
import { ConfigParams } from '../../../lib/contract/ConfigParams';
import { Descriptor } from '../../../lib/contract/Descriptor';
import { References } from '../../../lib/contract/References';
import { configErrorOf, configMessageOf } from '../../support/configErrorOf';
import { useWording } from '../../support/wording';
import { resolveMasters } from '../../support/resolveMasters';

const expectWording = useWording(__filename);
const passwordOf = (): string => 'hunter2';
class Provider {}

/** The message depends only on the kind of value, except that two settings have their own advice for a function. */
function expectMessage(message: string, key: string, kind: string): void {
  const setting = kind === 'a function' ? /password|checkServerIdentity/.exec(key)?.[0] : undefined;
  expectWording(message.replace(key, 'KEY'), `${kind} as ${setting ?? 'a setting'}`).to.include('KEY');
}

describe('A value that cannot be converted to text', () => {
  const functions: [title: string, value: unknown, kind: string][] = [
    ['a function', passwordOf, 'a function'],
    ['an async function', async () => passwordOf(), 'a function'],
    ['a class', Provider, 'a function'],
    ['a Promise', Promise.resolve('hunter2'), 'a Promise'],
    ['an object with a then method', { then: passwordOf }, 'a Promise'],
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
  for (const [title, value, kind] of functions) {
    for (const [key, code, source] of settings) {
      it(`is rejected as ${key} when it is ${title}`, async () => {
        for (const given of [() => source(value), () => ConfigParams.fromValue(source(value))]) {
          const error = await configErrorOf(() => parseConfig(given()));
          expect([error.code, error.details.getAsString('key')]).to.deep.equal([code, key]);
          expectMessage(error.message, key, kind);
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
      for (const action of actions) expectMessage(await configMessageOf(action), 'password', kind);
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
      expectMessage(found.message, 'connections.x.host', kind);
      const stored = await configErrorOf(() => resolve({ host: 'a', credential: { store_key: 'k' } }));
      expectMessage(stored.message, 'credential.password', kind);
    });
  }

  it('is rejected when the whole configuration is a Promise', async () => {
    expectWording(await configMessageOf(() => parseConfig(Promise.resolve({ host: 'a' })), 'BAD_OPTION'));
  });

  it('is rejected when it is a Map or a Set, or a Promise that was already converted to a string', async () => {
    const host = [new Map([['a', 1]]), new Set(['a']), '[object Promise]'];
    for (const each of host) {
      const message = await configMessageOf(() => parseConfig({ connections: [{ host: each }] }));
      expectWording(message.replace(/\[object \w+\]/, '[object TYPE]')).to.include('connections.0.host');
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

import { expect } from 'chai';
import { parseConfig } from '../../../../lib/config/LockConfig';
import { configMessageOf } from '../../../support/configErrorOf';
import { resolveMasters } from '../../../support/resolveMasters';

/** Behaves like a result of `envalid`, which throws if any unknown name other than `then` is read. */
function strict(values: object): object {
  return new Proxy(Object.freeze(values), {
    get(target, name): unknown {
      if (typeof name === 'string' && !(name in target) && name !== 'then') throw new Error(`${name} is not set`);
      return Reflect.get(target, name);
    },
  });
}

describe('A section that throws for an unknown name', () => {
  const login = strict({ username: 'u', password: 'p' });
  const server = strict({ host: 'a', username: 'u', password: 'p' });
  class Settings {
    readonly host = 'a';
    readonly credential = login;
  }
  const sources: [title: string, source: object][] = [
    ['as the credential', { host: 'a', credential: login }],
    ['in a list of credentials', { host: 'a', credentials: [login] }],
    ['as a named credential', { connections: { a: 'redis://a' }, credentials: { a: login } }],
    ['as the result of a credential function', { host: 'a', credential: () => login }],
    ['in an instance of a class', new Settings()],
    ['as the connection', { connection: server }],
    ['in a list of connections', { connections: [server] }],
  ];
  for (const [title, source] of sources) {
    it(`is accepted ${title}`, async () => {
      const masters = await resolveMasters(null, parseConfig(source), null);

      expect(masters.map(({ username, password }) => [username, password?.reveal()])).to.eql([['u', 'p']]);
    });
  }

  it('is accepted as the options', () => {
    const options = strict({ key_prefix: 'app:' });

    for (const config of [parseConfig({ host: 'a', options }), parseConfig('redis://a', options)])
      expect(config.options.keyPrefix).to.equal('app:');
  });

  it('is accepted as the TLS settings', () => {
    const { connections } = parseConfig({ host: 'a', tls: strict({ servername: 'b' }) });

    expect(connections[0]?.tls?.text('servername')).to.equal('b');
  });

  it('is validated like any other', async () => {
    const source = { host: 'a', credential: strict({ username: 'u' }) };

    expect(await configMessageOf(() => parseConfig(source))).to.include('neither a password nor a store_key');
  });
});

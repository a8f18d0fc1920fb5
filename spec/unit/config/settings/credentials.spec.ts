import { expect } from 'chai';
import { parseConfig } from '../../../../lib/config/LockConfig';
import { ConfigParams, type ConfigSource } from '../../../../lib/contract/ConfigParams';
import { type ContextLike, type IContext, Context } from '../../../../lib/contract/Context';
import { Descriptor } from '../../../../lib/contract/Descriptor';
import { type IReferences, References } from '../../../../lib/contract/References';
import { configMessageOf } from '../../../support/configErrorOf';
import { useWording } from '../../../support/wording';
import { resolveMasters } from '../../../support/resolveMasters';

const expectWording = useWording(__filename);

/** Returns `name user:password` for each master. */
const credentialsOf = async (source: ConfigSource, references: IReferences | null = null): Promise<string[]> =>
  (await resolveMasters(null, parseConfig(source), references)).map(
    ({ name, username, password }) => `${name} ${username ?? '-'}:${password?.reveal() ?? '-'}`,
  );

class Store {
  readonly lookups: [context: IContext, key: string][] = [];

  constructor(private readonly stored: Record<string, ConfigParams | null | undefined>) {}

  async lookup(context: IContext, key: string): Promise<ConfigParams | null | undefined> {
    this.lookups.push([context, key]);
    return this.stored[key];
  }
}

const referencesOf = (...stores: Store[]): References =>
  new References(
    stores.flatMap((store, index) => [new Descriptor('app', 'credential-store', 'memory', `s${index}`, '1.0'), store]),
  );

const twoConnections = { a: { host: 'a' }, b: { host: 'b' } };

describe('The credentials in a configuration', () => {
  const good: [title: string, source: ConfigSource, expected: string[]][] = [
    ['absent', { connections: twoConnections }, ['a -:-', 'b -:-']],
    [
      'shared by all masters',
      { connections: twoConnections, credential: { username: 'u', password: 'p' } },
      ['a u:p', 'b u:p'],
    ],
    [
      'a list with one entry, which all masters share',
      { connections: twoConnections, credentials: [{ user: 'u', pass: 'p' }] },
      ['a u:p', 'b u:p'],
    ],
    [
      'a password without a username',
      { connections: twoConnections, credential: { password: 'p' } },
      ['a -:p', 'b -:p'],
    ],
    [
      'matched by name, in any order',
      { connections: twoConnections, credentials: { b: { password: 'pb' }, a: { password: 'pa' } } },
      ['a -:pa', 'b -:pb'],
    ],
    [
      'matched by position',
      { connections: [{ host: 'a' }, { host: 'b' }], credentials: [{ password: 'p0' }, { password: 'p1' }] },
      ['0 -:p0', '1 -:p1'],
    ],
    [
      'named after one connection, and then apply only to it',
      {
        connections: { ...twoConnections, c: { uri: 'redis://:pc@c' }, b: { host: 'b', password: 'pb' } },
        credentials: { a: { password: 'pa' } },
      },
      ['a -:pa', 'b -:pb', 'c -:pc'],
    ],
    [
      'in credentials, which overrides credential',
      { connections: twoConnections, credentials: [{ password: 'p' }], credential: { password: 'x' } },
      ['a -:p', 'b -:p'],
    ],
    [
      'in the URI, the connection or the credential, in that order of precedence',
      {
        connections: {
          a: { uri: 'redis://ua:pa@a', username: 'x', password: 'x' },
          b: { host: 'b', username: 'ub', password: 'pb' },
          c: { host: 'c' },
        },
        credential: { username: 'u', password: 'p' },
      },
      ['a ua:pa', 'b ub:pb', 'c u:p'],
    ],
    [
      'a password in the connection when no credential has its name',
      {
        connections: { ...twoConnections, c: { uri: 'redis://:pc@c' } },
        credentials: { a: { password: 'pa' }, b: { password: 'pb' } },
      },
      ['a -:pa', 'b -:pb', 'c -:pc'],
    ],
    [
      'a user in the uri and its password in the credential',
      { connection: { uri: 'redis://u@a' }, credential: { password: 'p' } },
      ['connection u:p'],
    ],
    [
      'a user in the uri and its password in the section',
      { connection: { uri: 'redis://u@a', password: 'p' } },
      ['connection u:p'],
    ],
    [
      'the same user twice',
      { connection: { uri: 'redis://u@a' }, credential: { username: 'u', password: 'p' } },
      ['connection u:p'],
    ],
    [
      'a password in a URI, without the username of the credential',
      { connection: { uri: 'redis://:p@a' }, credential: { username: 'x', password: 'x' } },
      ['connection -:p'],
    ],
    [
      'absent when they are blank',
      { connections: twoConnections, credential: { username: null, password: '', store_key: ' ' } },
      ['a -:-', 'b -:-'],
    ],
    [
      'absent when all of several are blank',
      { connections: twoConnections, credentials: { a: { password: '' }, b: '' } },
      ['a -:-', 'b -:-'],
    ],
    ['a password with a blank user', { host: 'a', credential: { user: ' ', password: 'p' } }, ['connection -:p']],
    [
      'a credential when the password of the connection is blank',
      { connection: { host: 'a', user: '', password: ' ' }, credential: { user: 'u', password: 'p', store_key: '' } },
      ['connection u:p'],
    ],
    ['a username and password at the top level', { host: 'a', username: 'u', password: 'p' }, ['connection u:p']],
  ];
  for (const [title, source, expected] of good) {
    it(`can be ${title}`, async () => expect(await credentialsOf(source)).to.deep.equal(expected));
  }

  const bad: [title: string, source: ConfigSource][] = [
    [
      'several credentials, none of them with the name of the connection',
      { connections: twoConnections, credentials: { a: { password: 'hunter2' }, c: { password: 'hunter2' } } },
    ],
    [
      'a single credential with the name of another connection',
      { connections: twoConnections, credentials: { a: { password: 'hunter2' } } },
    ],
    [
      'several credentials and a single connection',
      { connection: { host: 'a' }, credentials: { a: { password: 'hunter2' }, b: { password: 'hunter2' } } },
    ],
    ['a credential without password or key', { host: 'a', credential: { username: 'u' } }],
    ['a user with a blank password', { host: 'a', credential: { user: 'u', password: '' } }],
    // If it were ignored, one credential would remain, and master a would get the password of b.
    [
      'a blank credential together with another',
      { connections: twoConnections, credentials: { a: { password: '' }, b: { password: 'hunter2' } } },
    ],
    [
      'an empty credential together with another',
      { connections: twoConnections, credentials: { a: null, b: { password: 'hunter2' } } },
    ],
    ['a user without a password', { connection: { uri: 'redis://hunter2@a' } }],
    [
      'two different users for one password',
      { connection: { uri: 'redis://hunter2@a' }, credential: { username: 'u', password: 'hunter2' } },
    ],
    ['a store key without references', { host: 'a', credential: { store_key: 'k' } }],
    ['an entry without settings', { host: 'a', credentials: { password: 'hunter2' } }],
  ];
  for (const [title, source] of bad) {
    it(`are rejected with ${title}`, async () => expectWording(await configMessageOf(() => credentialsOf(source))));
  }
});

describe('Credential stores', () => {
  const source = { connections: twoConnections, credential: { store_key: 'k' } };

  it('are queried in order until one has the key', async () => {
    const answer = (password: string): ConfigParams => ConfigParams.fromTuples('username', 'u', 'password', password);
    const [last, middle, first] = [
      new Store({ k: answer('x') }),
      new Store({ k: answer('p') }),
      new Store({ k: null }),
    ];
    // References return the most recently added component first.
    expect(await credentialsOf(source, referencesOf(last, middle, first))).to.deep.equal(['a u:p', 'b u:p']);
    expect([first, middle, last].map((store) => store.lookups.length)).to.deep.equal([1, 1, 0]);
    expect(first.lookups[0]?.[1]).to.equal('k');
  });

  const contexts: [title: string, context: ContextLike, traceId: string | undefined][] = [
    ['a trace id', '123', '123'],
    ['null', null, undefined],
  ];
  for (const [title, context, traceId] of contexts) {
    it(`receive a context object if the caller passes ${title}`, async () => {
      const store = new Store({ k: ConfigParams.fromTuples('password', 'p') });
      await resolveMasters(context, parseConfig(source), referencesOf(store));
      expect(store.lookups[0]?.[0].get('trace_id')).to.equal(traceId);
    });
  }

  it("receive the caller's context", async () => {
    const [context, store] = [new Context(), new Store({ k: ConfigParams.fromTuples('password', 'p') })];
    await resolveMasters(context, parseConfig(source), referencesOf(store));
    expect(store.lookups[0]?.[0]).to.equal(context);
  });

  it('are queried for each key, and override the configured values', async () => {
    const store = new Store({
      ka: ConfigParams.fromTuples('pass', 'pa'),
      kb: ConfigParams.fromTuples('user', 'ub', 'pass', 'pb'),
    });
    const credentials = {
      a: { store_key: 'ka', username: 'ua', password: 'old' },
      b: { store_key: 'kb', username: 'old' },
    };
    expect(await credentialsOf({ connections: twoConnections, credentials }, referencesOf(store))).to.deep.equal([
      'a ua:pa',
      'b ub:pb',
    ]);
  });

  const bad: [title: string, stores: Store[]][] = [
    ['no store in the references', []],
    ['no store that knows it', [new Store({}), new Store({ k: null })]],
    ['a stored credential without a password', [new Store({ k: new ConfigParams() })]],
    ['a stored credential with a blank password', [new Store({ k: ConfigParams.fromTuples('password', '') })]],
  ];
  for (const [title, stores] of bad) {
    it(`cause an error with ${title}`, async () => {
      expectWording(await configMessageOf(() => credentialsOf(source, referencesOf(...stores)))).to.include(
        'store_key',
      );
    });
  }

  it('have their errors rethrown unchanged', async () => {
    const failure = new Error('store is down');
    const store = new Store({});
    store.lookup = () => Promise.reject(failure);
    const thrown: unknown = await credentialsOf(source, referencesOf(store)).catch((error: unknown) => error);
    expect(thrown).to.equal(failure);
  });
});

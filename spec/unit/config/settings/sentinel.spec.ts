import { expect } from 'chai';
import { parseConfig } from '../../../../lib/config/LockConfig';
import type { MasterEndpoint } from '../../../../lib/config/MasterEndpoint';
import { ConfigParams, type ConfigSource } from '../../../../lib/contract/ConfigParams';
import { Descriptor } from '../../../../lib/contract/Descriptor';
import { References } from '../../../../lib/contract/References';
import { configErrorOf, configMessageOf } from '../../../support/configErrorOf';
import { useWording } from '../../../support/wording';
import { resolveMasters } from '../../../support/resolveMasters';

const expectWording = useWording(__filename);
const references = References.fromTuples(
  new Descriptor('app', 'discovery', 'memory', 'd', '1.0'),
  { resolveAll: async () => [ConfigParams.fromTuples('sentinels', 'a,b', 'master_name', 'm')] },
  new Descriptor('app', 'credential-store', 'memory', 's', '1.0'),
  { lookup: async () => ConfigParams.fromTuples('password', 'p', 'sentinel_password', 'sp') },
);
const mastersOf = (source: ConfigSource): Promise<readonly MasterEndpoint[]> =>
  resolveMasters(null, parseConfig(source), references);
const addressOf = async (source: ConfigSource): Promise<string | undefined> => (await mastersOf(source))[0]?.address;

describe('The Sentinels in a configuration', () => {
  const shapes: [title: string, source: ConfigSource, address: string][] = [
    ['a list', { connection: { sentinels: ['a', 'b:1'], master_name: 'm' } }, 'm@a:26379,b:1'],
    ['a comma-separated string', { connections: [{ sentinels: 'a, b:1', master_name: 'm' }] }, 'm@a:26379,b:1'],
    ['a single Sentinel', { connections: { x: { sentinels: 'a', master_name: 'm' } } }, 'm@a:26379'],
    [
      'sections',
      { connection: { sentinels: [{ host: 'a' }, { host: '::1', port: 1 }], master_name: 'm' } },
      'm@a:26379,[::1]:1',
    ],
    ['IPv6 addresses', { connection: { sentinels: ['[::1]:1', '[::2]'], master_name: 'm' } }, 'm@[::1]:1,[::2]:26379'],
    [
      'dotted keys',
      ConfigParams.fromTuples('connections.x.sentinels.0', 'a:1', 'connections.x.master_name', 'm'),
      'm@a:1',
    ],
    ['a list at the top level', { sentinels: ['a', 'b'], master_name: 'm' }, 'm@a:26379,b:26379'],
    ['a result of discovery', { connection: { discovery_key: 'k' } }, 'm@a:26379,b:26379'],
  ];
  for (const [title, source, address] of shapes) {
    it(`can be ${title}`, async () => {
      expect(await addressOf(source)).to.equal(address);
      expect(parseConfig(source).warnings).to.deep.equal([]);
    });
  }

  it('have their own credentials, and those in the connection override the credential section', async () => {
    const credentialsOf = async (connection: object, more: object): Promise<(string | null | undefined)[]> => {
      const [master] = await mastersOf({ connection: { sentinels: 'a', master_name: 'm', ...connection }, ...more });
      const { username, password, sentinelCredentials } = master ?? expect.fail('there is no master');
      return [username, password?.reveal(), sentinelCredentials?.username, sentinelCredentials?.password?.reveal()];
    };
    expect(await credentialsOf({}, {})).to.deep.equal([null, undefined, null, undefined]);
    expect(await credentialsOf({ sentinel_password: 'sp' }, {})).to.deep.equal([null, undefined, null, 'sp']);
    expect(
      await credentialsOf(
        { password: 'p', sentinel_username: 'su', sentinel_password: 'sp' },
        { credential: { password: 'q' } },
      ),
    ).to.deep.equal([null, 'p', 'su', 'sp']);
    expect(await credentialsOf({}, { credential: { sentinel_password: 'sq' } })).to.deep.equal([
      null,
      undefined,
      null,
      'sq',
    ]);
    expect(await credentialsOf({}, { credential: { store_key: 'k' } })).to.deep.equal([null, 'p', null, 'sp']);
    expect(
      await credentialsOf({ sentinel_password: 'sp' }, { credential: { password: 'q', sentinel_password: 'sq' } }),
    ).to.deep.equal([null, 'q', null, 'sp']);
  });

  it('are ignored if blank, and blank settings next to them are ignored too', async () => {
    const blank = { sentinels: ['', ' '], master_name: '', sentinel_username: null, sentinel_password: ' ' };
    expect(await addressOf({ connection: { host: 'a', ...blank } })).to.equal('a:6379');
    const group = { host: '', port: null, uri: ' ', discovery_key: '', sentinels: 'a', master_name: 'm' };
    expect(await addressOf({ connection: group })).to.equal('m@a:26379');
    expect(await addressOf(group)).to.equal('m@a:26379');
  });

  const m = { master_name: 'm' };
  const bad: [title: string, connection: object, cause?: string][] = [
    ['without a name', { sentinels: ['a'] }, 'no name'],
    ['with a blank name', { sentinels: ['a'], master_name: ' ' }, 'no name'],
    ['together with a host', { ...m, sentinels: ['a'], host: 'b' }],
    ['together with a URI', { ...m, sentinels: ['a'], uri: 'redis://b' }],
    ['together with a port', { ...m, sentinels: ['a'], port: 1 }],
    ['together with a discovery key', { ...m, sentinels: 'a', discovery_key: 'k' }],
    ['when only master_name is set', { master_name: 'm' }, 'no Sentinels'],
    ['when only sentinel_password is set', { host: 'a', sentinel_password: 'hunter2' }],
    ['as an empty list', { ...m, sentinels: [] }, 'no Sentinels'],
    ['as a blank string', { ...m, sentinels: ' ' }, 'no Sentinels'],
    ['as blank entries alone', { ...m, sentinels: ['', null] }, 'no Sentinels'],
    ['as a section that is blank', { ...m, sentinels: ['a', { host: '' }] }],
    ['with an empty entry', { ...m, sentinels: ['a', ''] }],
    ['with an empty part', { ...m, sentinels: 'a,,b' }],
    ['as a URI', { ...m, sentinels: ['redis://:hunter2@a'] }],
    ['with a wrong port', { ...m, sentinels: ['a:0'] }],
    ['with a wrong port in a section', { ...m, sentinels: [{ host: 'a', port: 0 }] }],
    ['with a section without a host', { ...m, sentinels: [{ port: 1 }] }],
    ['with a duplicate', { ...m, sentinels: ['a', 'A:26379'] }],
    ['with a user and no password', { ...m, sentinels: 'a', sentinel_username: 'u' }],
  ];
  for (const [title, connection, cause] of bad) {
    it(`are rejected ${title}`, async () => {
      expectWording(await configMessageOf(() => mastersOf({ connection })), cause);
    });
  }

  it('cause a warning if name is set in addition to master_name', () => {
    const group = { sentinels: ['a'], master_name: 'm', name: 'm' };
    const sources = [group, { connection: group }, { connection: { host: 'a', name: 'm' } }];
    expectWording(sources.map((source) => parseConfig(source).warnings.join()));
  });

  it('may monitor several masters, but the same master cannot be listed twice', async () => {
    const [one, other] = [
      { sentinels: ['a', 'b'], master_name: 'm' },
      { sentinels: ['c', 'B:26379'], master_name: 'm' },
    ];
    expect((await configErrorOf(() => mastersOf({ connections: { one, other } }))).code).to.equal('DUPLICATE_MASTER');
    expect(await mastersOf({ connections: { one, other: { ...other, master_name: 'n' } } })).to.have.length(2);
  });
});

import { inspect } from 'node:util';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { parseConfig } from '../../../../../lib/config/LockConfig';
import type { MasterEndpoint } from '../../../../../lib/config/MasterEndpoint';
import { configErrorOf } from '../../../../support/configErrorOf';
import { resolveMasters } from '../../../../support/resolveMasters';

const endpointsOf = async (config: unknown): Promise<readonly MasterEndpoint[]> =>
  resolveMasters(null, parseConfig(config), null);

describe('The parameters of a URI', () => {
  const verification: [query: string, verifies: boolean][] = [
    ['ssl_cert_reqs=none', false],
    ['ssl_cert_reqs=CERT_NONE', false],
    ['family=0&skip_verify=true', false],
    ['ssl_cert_reqs=required', true],
    ['skip_verify=false', true],
  ];
  for (const [query, verifies] of verification) {
    it(`turn verification ${verifies ? 'on' : 'off, with a warning'}: ${query}`, async () => {
      const [master] = await endpointsOf(`rediss://a?${query}`);
      expect(master?.tls?.rejectUnauthorized).to.equal(verifies);
      expect(parseConfig(`rediss://a?${query}`).warnings).to.have.lengthOf(verifies ? 0 : 1);
    });
  }

  for (const section of [{ tls: { reject_unauthorized: true } }, { ssl: { rejectUnauthorized: true } }]) {
    it(`cannot turn off verification that the section asks for: ${JSON.stringify(section)}`, async () => {
      const [master] = await endpointsOf({ uri: 'rediss://a?ssl_cert_reqs=none', ...section });
      expect(master?.tls?.rejectUnauthorized).to.equal(true);
    });
  }

  it('give the Sentinels their own credentials, which are not printed', async () => {
    const uri = 'redis+sentinel://u:p@a/m?sentinel_username=s&sentinel_password=hunter2+%2C=';
    const [master] = await endpointsOf(uri);
    expect([master?.username, master?.password?.reveal()]).to.deep.equal(['u', 'p']);
    expect(master?.sentinelCredentials?.username).to.equal('s');
    expect(master?.sentinelCredentials?.password?.reveal()).to.equal('hunter2+,=');
    expect(inspect([master, parseConfig(uri)], { depth: 20, showHidden: true })).not.to.include('hunter2');
  });

  it("may leave the Sentinels' password to the section", async () => {
    const [master] = await endpointsOf({ uri: 'redis+sentinel://a/m', sentinel_password: 's' });
    expect(master?.sentinelCredentials?.password?.reveal()).to.equal('s');
  });

  const rejected: unknown[] = [
    'redis://:hunter2@a?ssl_cert_reqs=none',
    'redis://a?ssl_ca_certs=hunter2',
    'redis://a?sentinel_password=hunter2',
    'rediss://a?ssl_cert_reqs=hunter2',
    'rediss://a?ssl_cert_reqs=none&skip_verify=false',
    'rediss://a?hunter2',
    'redis://a?db=hunter2',
    'redis://a?db=',
    'redis://a/0?db=1',
    'redis://a?db=1&db=2',
    'redis-cluster://a?db=1',
    'redis://a?protocol=hunter2',
    'redis://:hunter2@a?ssl=true',
    'rediss://a?ssl=false',
    'rediss://a?ssl=hunter2',
    'rediss://a?ssl_ca_certs=/hunter2',
    'rediss://a?ssl_certfile=/hunter2',
    'redis+sentinel://:hunter2@a,a:26379/m',
    'redis+sentinel://:hunter2@a/m,',
    { uri: 'redis+sentinel://:hunter2@a/m', master_name: 'other' },
  ];
  for (const config of rejected) {
    it(`are rejected without being quoted: ${JSON.stringify(config)}`, async () => {
      const error = await configErrorOf(() => endpointsOf(config));
      expect(error.code).to.equal('BAD_CONNECTION');
      expect(error.message + JSON.stringify(error)).not.to.include('hunter2');
    });
  }
});

describe('A list of URIs in one string', () => {
  it('means the same with commas and with line breaks', async () => {
    const all = ['redis://a/1', 'valkey://:p@b?db=2', 'redis+sentinel://c,\nd/m/0', 'unix:///e?db=0'];
    const uris = fc.shuffledSubarray(all, { minLength: 1 });
    const separators = fc.constantFrom('\n', '\r\n', '\r', ' \n\t', ',\n', ',\n\n', '\n,');
    const property = fc.property(uris, separators, fc.constantFrom('', '\n\n'), async (list, separator, edge) => {
      expect(await endpointsOf(edge + list.join(separator) + edge)).to.deep.equal(await endpointsOf(list));
    });
    await fc.assert(property, { seed: 1 });
  });

  it('never takes part of a password for an address or a database, and never quotes it', async () => {
    const parts = fc.array(fc.constantFrom('1', '/', '/2/', '?', 'db=3', '&', '\n', ',', 'hunter2'), {
      minLength: 1,
      maxLength: 5,
    });
    const property = fc.property(parts, (words) =>
      endpointsOf(`redis://u:${words.join('')}@a`).then(
        (masters) => void expect(masters.map(({ address, db }) => [address, db])).to.deep.equal([['a:6379', 0]]),
        (error: unknown) => void expect(inspect(error)).to.include('BAD_CONNECTION').and.not.include('hunter2'),
      ),
    );
    await fc.assert(property, { seed: 1, numRuns: 500 });
  });

  for (const [config, cause] of [
    ['redis://a\n\nredis://b', 'unset variable'],
    ['redis://a redis://b', 'commas'],
    ['redis://u:1\n@a', 'newline'],
    [{ connection: 'redis://a\nredis://b' }, 'use connections'],
  ] as const) {
    it(`is rejected with its cause: ${JSON.stringify(config)}`, async () => {
      expect((await configErrorOf(() => endpointsOf(config))).message).to.include(cause);
    });
  }

  it('keeps the hosts of each Sentinel URI together', async () => {
    const list = 'redis+sentinel://:p,q@a,b/one?sentinel_password=s, valkey://c/0,redis+sentinel://a, b/two/3';
    expect((await endpointsOf(list)).map(({ address, db }) => [address, db])).to.deep.equal([
      ['one@a:26379,b:26379', 0],
      ['c:6379', 0],
      ['two@a:26379,b:26379', 3],
    ]);
  });
});

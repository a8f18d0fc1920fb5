import { inspect } from 'node:util';
import { expect } from 'chai';
import { parseConfig } from '../../../../lib/config/LockConfig';
import type { MasterEndpoint } from '../../../../lib/config/MasterEndpoint';
import { resolveMasters } from '../../../../lib/config/resolveMasters';
import { configErrorOf } from '../../../support/configErrorOf';

const endpointsOf = (config: unknown): Promise<readonly MasterEndpoint[]> =>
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
  it('keeps the hosts of each Sentinel URI together', async () => {
    const list = 'redis+sentinel://:p,q@a,b/one?sentinel_password=s, valkey://c,redis+sentinel://a, b/two/3';
    expect((await endpointsOf(list)).map(({ address, db }) => [address, db])).to.deep.equal([
      ['one@a:26379,b:26379', 0],
      ['c:6379', 0],
      ['two@a:26379,b:26379', 3],
    ]);
  });
});

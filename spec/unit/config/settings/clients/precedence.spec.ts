import { expect } from 'chai';
import { Cluster } from 'ioredis';
import { readClientSettings } from '../../../../../lib/config/settings/clients/clientSettings';

describe('A setting that a client has in two places', () => {
  it("is taken from a cluster's common options, and not from its first node", () => {
    const redisOptions = { connectTimeout: 7_000, tls: { servername: 'common', lookup: (): void => {} } };
    const node = { host: '127.0.0.1', connectTimeout: 3_000, tls: { servername: 'node' }, lookup: (): void => {} };
    const settings = readClientSettings(new Cluster([node], { redisOptions, lazyConnect: true }), 'client');

    expect(settings).to.deep.include({ ...redisOptions, lookup: redisOptions.tls.lookup });
  });

  it('is taken from a later auth() of redis 3, and not from its options', () => {
    const options = { user: 'first', password: 'one' };
    const client = { options, connection_options: {}, auth_user: 'second', auth_pass: 'two' };

    expect(readClientSettings(client, 'client')).to.include({ username: 'second', password: 'two' });
  });
});

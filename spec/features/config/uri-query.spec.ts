import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import { thrownBy, useLocks, useMasters } from '../../support/locks';

describe('A URI with a query string', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const open = (query: string) => locks.open({ connection: `redis://127.0.0.1:${masters[0]?.port}${query}` });

  for (const query of ['/3/', '/3?', '?db=3', '/3?protocol=3']) {
    it(`locks in the database that it names: ${query}`, async () => {
      await (await open(query)).mutex('key').acquire();
      expect(String(await masters[0]?.command('INFO', 'keyspace')).match(/^db\d+/gm)).to.deep.equal(['db3']);
    });
  }

  for (const query of ['?family=0', '/?family=4', '/0?family=6']) {
    it(`is accepted if the query only selects an address family: ${query}`, async () => {
      expect(await open(query)).to.have.property('isOpen');
    });
  }

  for (const query of ['/2?db=1', '?ssl_cert_reqs=hunter2', '/1?password=hunter2', '?ssl=true']) {
    it(`is rejected, without quoting it, if a parameter is unknown or contradicts the rest: ${query}`, async () => {
      const { message } = await thrownBy(open(query), ConfigException, 'BAD_CONNECTION');

      expect(message)
        .to.match(/^connection\.uri .*\bquery/)
        .and.not.to.include('hunter2');
    });
  }
});

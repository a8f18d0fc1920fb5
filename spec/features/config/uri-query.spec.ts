import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import { thrownBy, useLocks, useMasters } from '../../support/locks';

describe('A URI with a query string', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const open = (query: string): Promise<unknown> =>
    locks.open({ connection: `redis://127.0.0.1:${masters[0]?.port}${query}` });

  for (const query of ['?family=0', '/?family=4', '/0?family=6']) {
    it(`is accepted if the query only selects an address family: ${query}`, async () => {
      expect(await open(query)).to.have.property('isOpen');
    });
  }

  for (const query of ['?db=1', '?ssl_cert_reqs=hunter2', '/1?password=hunter2', '?']) {
    it(`is rejected, without quoting it, if the query has anything else: ${query}`, async () => {
      const { message } = await thrownBy(open(query), ConfigException, 'BAD_CONNECTION');

      expect(message)
        .to.match(/^connection\.uri .*\bquery/)
        .and.not.to.include('hunter2');
    });
  }
});

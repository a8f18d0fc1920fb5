import { expect } from 'chai';
import { Connection } from '../../../lib/master/connection/Connection';
import { MasterError } from '../../../lib/protocol/errors';
import { endpointAt } from '../../support/endpointAt';
import { LONG, useMasters } from '../../support/locks';
import { until } from '../../support/until';
import { passiveOwner } from './passiveOwner';

describe('A connection that gets new settings from discovery', () => {
  const masters = useMasters(1);
  let connection: Connection;
  afterEach(() => connection.close());

  it('keeps its database on the same server, where other processes still have their locks', async () => {
    const endpoint = { ...endpointAt(masters[0]?.port ?? 0), db: 1 };
    let connectionCount = 0;
    connection = new Connection(
      endpoint,
      LONG,
      passiveOwner(LONG, () => void (connectionCount += 1)),
    );
    connection.open();
    await until(() => connectionCount === 1, 'the connection is open');
    await connection.call('SET', 'key', 'held');

    connection.updateEndpoint({ ...endpoint, db: 2 });
    connection.drop(new MasterError(endpoint.address, 'unreachable', 'closed by the test'));
    await until(() => connectionCount === 2, 'the connection is replaced');

    expect(await connection.call('GET', 'key')).to.equal('held');
  });
});

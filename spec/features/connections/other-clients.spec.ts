import { expect } from 'chai';
import { useLocks } from '../../support/locks';
import { freePort } from '../../support/freePort';
import { MasterConnection } from '../../support/MasterConnection';
import { RedisServer } from '../../support/RedisServer';
import { TcpProxy } from '../../support/TcpProxy';
import { until } from '../../support/until';

const CONNECTIONS = 40;

describe('The connections of other applications', () => {
  const locks = useLocks();
  let server: RedisServer;
  let alias: TcpProxy;
  let others: MasterConnection[] = [];

  beforeEach(async () => {
    const user = ['--user', 'app', 'on', '>secret', '~*', '&*', '+@all', '-info'];
    server = await RedisServer.start({ args: ['--appendonly', 'yes', '--appendfsync', 'always', ...user] });
    alias = await TcpProxy.start(server.port);
  });
  afterEach(async () => {
    for (const other of others) other.close();
    await alias.close();
    await server.stop();
  });
  const connect = async (count: number): Promise<void> => {
    others = await Promise.all(
      Array.from({ length: count }, () => MasterConnection.open({ host: server.host, port: server.port })),
    );
    await Promise.all(others.map((other) => other.call('PING')));
  };

  it('stay open when an instance reconnects to a restarted server that does not allow INFO', async () => {
    await connect(CONNECTIONS / 2);
    const lock = await locks.open({
      connection: { host: '127.0.0.1', port: alias.port },
      credential: { username: 'app', password: 'secret' },
    });
    const stateOf = (): string | undefined => lock.getStatus().masters[0]?.state;
    await server.kill();
    alias.redirectTo(await freePort());
    await server.start();
    // One of these connections now has the client ID that the instance's previous connection had.
    await connect(CONNECTIONS);
    alias.redirectTo(server.port);
    await until(() => stateOf() === 'ready', 'the instance has reconnected');

    await Promise.all(others.map((other) => other.call('PING')));
    expect(others.filter(({ isClosed }) => isClosed)).to.eql([]);
  });
});

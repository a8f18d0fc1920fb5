import { expect } from 'chai';
import { Redis } from 'ioredis';
import { restore, spy } from 'sinon';
import { TopologyConnection } from '../../../lib/master/topology/TopologyConnection';
import { Backoff, MAX_BACKOFF_MS } from '../../../lib/runtime/Backoff';
import { endpointAt } from '../../support/endpointAt';
import { RedisServer } from '../../support/RedisServer';
import { TcpProxy } from '../../support/TcpProxy';
import { until } from '../../support/until';

describe('A connection that reads the topology', () => {
  const cleanups: (() => unknown)[] = [];
  afterEach(async () => {
    restore();
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });

  /** Each starts a fault, and returns the function that ends it. */
  const faults: Record<string, (server: RedisServer) => Promise<() => unknown>> = {
    'has stopped behind a proxy': async (server) => {
      await server.kill();
      return () => server.start();
    },
    'is at maxclients': async ({ host, port }) => {
      const admin = new Redis(port, host);
      cleanups.push(() => admin.quit());
      await admin.config('SET', 'maxclients', 1);
      return () => admin.config('SET', 'maxclients', 100);
    },
  };
  for (const [title, begin] of Object.entries(faults)) {
    it(`backs off while its server ${title}, and reconnects quickly again after a reply`, async () => {
      const server = await RedisServer.start();
      const proxy = await TcpProxy.start(server.port);
      const connection = new TopologyConnection(endpointAt(proxy.port), { host: proxy.host, port: proxy.port }, 10_000);
      cleanups.push(
        () => server.stop(),
        () => proxy.close(),
        () => connection.close(),
      );
      const answers = (): Promise<boolean> => connection.send('PING').then(Boolean, () => false);
      const delays = spy(Backoff.prototype, 'next');
      const end = await begin(server);
      expect(await answers()).to.equal(false);
      await until(() => delays.callCount >= 5, 'five connections have failed');
      expect(delays.lastCall.returnValue).to.be.at.least(MAX_BACKOFF_MS / 2);

      await end();
      await until(answers, 'the server answers');
      delays.resetHistory();
      proxy.cut();
      await until(() => delays.called, 'the connection has closed');
      expect(delays.firstCall.returnValue).to.be.below(MAX_BACKOFF_MS / 4);
    });
  }
});

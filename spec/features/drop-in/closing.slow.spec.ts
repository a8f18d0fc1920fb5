/** A service must be able to shut down during an outage. The services of all packages go through one outage together. */
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { expect } from 'chai';
import { RedisCluster } from '../../support/cluster/RedisCluster';
import { RedisServer } from '../../support/RedisServer';
import { SentinelServer } from '../../support/SentinelServer';
import { forkTypescript } from '../../support/typescript';
import { PATIENT_MS, until } from '../../support/until';
import type { Ports, Report } from './closingService';
import { QUEUEING_PACKAGES } from './queueingClients';

const EXPECTED = {
  before: { acquire: 'waits', release: 'waits' },
  after: { acquire: 'ExecutionError', release: 'ExecutionError', close: 'resolved' },
};

describe('A service that closes its clients while calls of a Redlock wait for an outage to end', () => {
  let server: RedisServer;
  let sentinel: SentinelServer;
  let cluster: RedisCluster;
  let services: readonly { readonly name: string; readonly child: ChildProcess; readonly messages: unknown[] }[] = [];

  before(async () => {
    [server, cluster] = await Promise.all([RedisServer.start(), RedisCluster.start()]);
    sentinel = await SentinelServer.start([{ name: 'locks', port: server.port, quorum: 2 }]);
    const ports: Ports = { server: server.port, sentinel: sentinel.port, cluster: cluster.nodes[0]?.port ?? 0 };
    services = QUEUEING_PACKAGES.map((name) => {
      const messages: unknown[] = [];
      const child = forkTypescript(join(__dirname, 'closingService.ts'), [name, JSON.stringify(ports)]);
      return { name, messages, child: child.on('message', (message) => messages.push(message)) };
    });
    await until(() => services.every(({ messages }) => messages.length > 0), 'the services are ready', PATIENT_MS);
    await Promise.all([server.kill(), ...cluster.nodes.map((node) => node.server.kill())]);
    for (const { child } of services) child.send('down');
  });
  after(async () => {
    for (const { child } of services) child.kill('SIGKILL');
    await Promise.all([server.stop(), sentinel.stop(), cluster.stop()]);
  });

  for (const packageName of QUEUEING_PACKAGES) {
    it(`sees the calls fail and the clients close, and exits, with ${packageName}`, async () => {
      const { child, messages } =
        services.find(({ name }) => name === packageName) ?? expect.fail('it has not started');
      await until(() => messages.length > 1, 'the service has reported', PATIENT_MS);
      const report = messages[1] as Report;

      expect(Object.keys(report)).to.have.lengthOf(18);
      expect(report).to.eql(Object.fromEntries(Object.keys(report).map((name) => [name, EXPECTED])));
      await until(() => child.exitCode !== null, 'the service has exited');
      expect(child.exitCode).to.equal(0);
    });
  }
});

/**
 * A machine that crashes closes no connection, so only TCP keep-alive tells an idle process. Staging such a crash needs
 * root, so these tests show that each socket is told to probe, and on Linux that the kernel has started the timer.
 */
import { existsSync, readFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { expect } from 'chai';
import { type SinonSpy, spy } from 'sinon';
import { serverAt, useServers } from '../../support/admission';
import { certificatePath } from '../../support/certificatePath';
import { freePort } from '../../support/freePort';
import { addressesOf, useLocks } from '../../support/locks';
import { SentinelServer } from '../../support/SentinelServer';
import { until } from '../../support/until';

const IDLE_MS = 5_000;
const SOCKET_TABLE = '/proc/net/tcp';

/** In the kernel's table, timer 02 is that of keep-alive, and its time is in hundredths of a second. */
function isProbeDue({ localPort = 0, remotePort = 0 }: Socket): boolean {
  const [local, remote] = [localPort, remotePort].map((port) => port.toString(16).padStart(4, '0'));
  const row = new RegExp(String.raw`:${local} \w+:${remote} 01 \S+ 02:(\w+)`, 'i');
  return 10 * Number.parseInt(row.exec(readFileSync(SOCKET_TABLE, 'utf8'))?.[1] ?? '', 16) <= IDLE_MS;
}

describe('TCP keep-alive probes after 5 s', () => {
  const locks = useLocks();
  const servers = useServers(1);
  let setKeepAlive: SinonSpy;
  beforeEach(() => (setKeepAlive = spy(Socket.prototype, 'setKeepAlive')));
  afterEach(() => setKeepAlive.restore());

  async function expectProbes(port: number): Promise<void> {
    const calls = setKeepAlive.getCalls().filter(({ thisValue }) => (thisValue as Socket).remotePort === port);
    expect(new Set(calls.map(({ args }) => args.join()))).to.eql(new Set([`true,${IDLE_MS}`]));
    if (!existsSync(SOCKET_TABLE)) return;
    for (const { thisValue } of calls) await until(() => isProbeDue(thisValue as Socket), 'the timer is running');
  }

  it('the connection to a master, and the one that replaces it', async () => {
    const server = serverAt(servers, 0);
    const lock = await locks.open({ connections: addressesOf(servers) });
    await expectProbes(server.port);

    setKeepAlive.resetHistory();
    await server.command('CLIENT', 'KILL', 'TYPE', 'normal');
    await lock.mutex('key').withLock(() => {});
    await expectProbes(server.port);
  });

  it('a connection with TLS', async () => {
    const port = await freePort();
    const files = ['tls-cert-file', certificatePath('server.crt'), 'tls-key-file', certificatePath('server.key')];
    await serverAt(servers, 0).command('CONFIG', 'SET', ...files, 'tls-auth-clients', 'no', 'tls-port', port);
    await locks.open({ connection: { host: '127.0.0.1', port, tls: { ca: certificatePath('authority.crt') } } });

    await expectProbes(port);
  });

  // The nodes of a cluster are asked for their slots through the same class.
  it('the connections to a Sentinel, and to its master', async () => {
    const { port } = serverAt(servers, 0);
    const sentinel = await SentinelServer.start([{ name: 'locks', port, quorum: 1 }]);
    try {
      await locks.open({ connection: { sentinels: [`127.0.0.1:${sentinel.port}`], master_name: 'locks' } });

      await expectProbes(sentinel.port);
      await expectProbes(port);
    } finally {
      await sentinel.stop();
    }
  });
});

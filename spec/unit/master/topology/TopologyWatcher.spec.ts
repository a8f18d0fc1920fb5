import { once } from 'node:events';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { createSecureContext } from 'node:tls';
import { expect } from 'chai';
import { type SinonFakeTimers, useFakeTimers } from 'sinon';
import type { HostAndPort, MasterEndpoint, SentinelGroup } from '../../../../lib/config/MasterEndpoint';
import type { MasterError } from '../../../../lib/protocol/errors';
import type { TopologyWatcher } from '../../../../lib/master/topology/TopologyWatcher';
import { newTopologyWatcher } from '../../../support/builders';
import { endpointAt } from '../../../support/endpointAt';
import { until } from '../../../support/until';

/** Longer than any test. */
const NEVER_MS = 600_000;
const POLL_INTERVAL_MS = 1000;

/** A Sentinel whose replies are set by the test. */
class FakeSentinel {
  /** The raw replies to GET-MASTER-ADDR-BY-NAME and to MASTER; null to send none. */
  address: string | null = null;
  state: string | null = null;
  queryCount = 0;
  /** The replies that are being held back; null if they are sent at once. */
  private held: (() => void)[] | null = null;
  private readonly sockets = new Set<Socket>();

  private constructor(private readonly server: Server) {
    server.on('connection', (socket) => {
      this.sockets.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => this.sockets.delete(socket));
      socket.on('data', (data) => {
        const send = (): void => this.reply(socket, String(data));
        if (this.held === null) send();
        else this.held.push(send);
      });
    });
  }

  static async start(): Promise<FakeSentinel> {
    // Disable Nagle's algorithm. It could delay a second reply by 40 ms, during which the fake clock advances by
    // minutes.
    const server = createServer({ noDelay: true });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new FakeSentinel(server);
  }

  get hostAndPort(): HostAndPort {
    return { host: '127.0.0.1', port: (this.server.address() as AddressInfo).port };
  }

  reportMaster(host: string, epoch: number, role = 'master', flags = 'master'): void {
    this.address = `*2\r\n$${host.length}\r\n${host}\r\n$4\r\n6379\r\n`;
    const fields = ['name', 'm', 'role-reported', role, 'config-epoch', String(epoch)];
    fields.push('ip', host, 'port', '6379', 'flags', flags);
    this.state = `*${fields.length}\r\n${fields.map((field) => `$${field.length}\r\n${field}\r\n`).join('')}`;
  }

  async stop(): Promise<void> {
    for (const socket of this.sockets) socket.destroy();
    this.server.close();
    await once(this.server, 'close');
  }

  hold(): void {
    this.held = [];
  }

  release(): void {
    for (const send of this.held ?? []) send();
    this.held = null;
  }

  dropConnections(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  private reply(socket: Socket, commands: string): void {
    for (const [, command] of commands.matchAll(/\r\n(MASTER|GET-MASTER-ADDR-BY-NAME|SENTINELS|subscribe)\r\n/g)) {
      if (command === 'SENTINELS' || command === 'subscribe') {
        socket.write('-NOPERM this user has no permissions\r\n');
        continue;
      }
      const response = command === 'MASTER' ? this.state : this.address;
      if (command !== 'MASTER') this.queryCount += 1;
      if (response !== null) socket.write(response);
    }
  }
}

describe('TopologyWatcher with Sentinels', () => {
  let servers: readonly [FakeSentinel, FakeSentinel, FakeSentinel];
  const watchers: TopologyWatcher[] = [];
  let clock: SinonFakeTimers | null = null;

  beforeEach(async () => {
    servers = [await FakeSentinel.start(), await FakeSentinel.start(), await FakeSentinel.start()];
  });
  afterEach(async () => {
    clock?.restore();
    clock = null;
    await Promise.all(watchers.splice(0).map((watcher) => watcher.close()));
    await Promise.all(servers.map((sentinel) => sentinel.stop()));
  });

  const watch = (
    timeoutMs = NEVER_MS,
    onMoved: (address: string) => void = () => {},
    addresses = servers.map(({ hostAndPort }) => hostAndPort),
  ) => {
    const target: SentinelGroup = { kind: 'sentinel', masterName: 'm', sentinels: addresses };
    const endpoint: MasterEndpoint = { ...endpointAt(0), address: 'm@s', target };
    const watcher = newTopologyWatcher(endpoint, timeoutMs, ({ message }) =>
      onMoved(/\S+:\d+/.exec(message)?.[0] ?? ''),
    );
    watchers.push(watcher);
    return watcher;
  };
  const rejectionOf = (promise: Promise<unknown>): Promise<MasterError> =>
    promise.then(
      () => expect.fail('it was expected to fail'),
      (error: MasterError) => error,
    );

  /** Advances the fake clock in steps, and lets socket I/O run between them. */
  const tickUntil = async (condition: () => boolean): Promise<void> => {
    for (let ticks = 0; !condition(); ticks += 1) {
      expect(ticks, 'ticks of the event loop').to.be.below(100_000);
      await clock?.tickAsync(POLL_INTERVAL_MS);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };

  it('returns the master with the highest epoch as soon as a majority has replied', async () => {
    servers[0].reportMaster('old', 6);
    servers[1].reportMaster('new', 7);
    servers[2].address = null;
    expect(await watch().locate()).to.deep.equal({ host: 'new', port: 6379 });
  });

  it('waits for a failover that is under way at its start, but leaves time to open before connect_timeout', async () => {
    clock = useFakeTimers({ toFake: ['performance'] });
    const [leader] = servers;
    leader.reportMaster('old', 6, 'master', 'master,failover_in_progress');
    const target: SentinelGroup = { kind: 'sentinel', masterName: 'm', sentinels: [leader.hostAndPort] };
    const watcher = newTopologyWatcher({ ...endpointAt(0), target }, NEVER_MS, () => {}, true, 1000);
    watchers.push(watcher);
    let located: HostAndPort | null = null;
    void watcher.locate().then((address) => (located = address));
    clock.tick(700);
    await until(() => leader.queryCount >= 2, 'the watcher has asked again');
    expect(located).to.equal(null);

    clock.tick(100);
    await until(() => located !== null, 'the watcher has stopped waiting');
    expect(located).to.deep.equal({ host: 'old', port: 6379 });
  });

  it('reports why a Sentinel is unreachable, even while it is reconnecting', async () => {
    const gone = await FakeSentinel.start();
    const { hostAndPort } = gone;
    await gone.stop();
    const timeoutMs = 100;
    const watcher = watch(timeoutMs, () => {}, [hostAndPort]);
    expect((await rejectionOf(watcher.locate())).message).to.include('ECONNREFUSED');
    const rejection = rejectionOf(watcher.locate());
    // Block the event loop, so that the reconnection starts and the query times out before any socket is polled.
    const startedMs = performance.now();
    while (performance.now() - startedMs < 2 * timeoutMs);
    expect((await rejection).message).to.include('ECONNREFUSED');
  });

  it('returns the master even if the ACL denies reading its epoch', async () => {
    for (const sentinel of servers) {
      sentinel.reportMaster('here', 1);
      sentinel.state = '-NOPERM this user has no permissions\r\n';
    }
    expect(await watch().locate()).to.deep.equal({ host: 'here', port: 6379 });
  });

  it('returns a master that only one Sentinel knows', async () => {
    servers[0].address = servers[1].address = '*-1\r\n';
    servers[0].state = servers[1].state = '-ERR No such master with that name\r\n';
    servers[2].reportMaster('here', 1);
    await servers[0].stop();
    expect(await watch(NEVER_MS, () => {}, [servers[1].hostAndPort, servers[2].hostAndPort]).locate()).to.deep.equal({
      host: 'here',
      port: 6379,
    });
    servers = [await FakeSentinel.start(), servers[1], servers[2]];
  });

  it('lists the error of each Sentinel if none returns a master', async () => {
    servers[0].address = '-NOAUTH Authentication required.\r\n';
    servers[0].state = '-NOAUTH Authentication required.\r\n';
    // The timeout is long enough for the one Sentinel that replies.
    const error = await rejectionOf(watch(2000).locate());
    expect(error.kind).to.equal('unreachable');
    expect(error.message).to.include(`Sentinel 127.0.0.1:${servers[0].hostAndPort.port}: NOAUTH`);
    expect(error.message).to.include(`Sentinel 127.0.0.1:${servers[1].hostAndPort.port}: no answer within 2000 ms`);
  });

  it('reports no-password if all Sentinels require a password', async () => {
    for (const sentinel of servers) sentinel.address = sentinel.state = '-NOAUTH Authentication required.\r\n';
    expect((await rejectionOf(watch().locate())).kind).to.equal('no-password');
  });

  it('locates the master every time, even after Sentinels have closed their connections', async () => {
    for (const sentinel of servers) sentinel.reportMaster('here', 1);
    const watcher = watch();
    // With the Sentinel support of ioredis, every fourth connection to the master fails.
    for (let attempt = 0; attempt < 9; attempt += 1) {
      expect(await watcher.locate()).to.deep.equal({ host: 'here', port: 6379 });
      if (attempt % 2 === 1) servers[attempt % 3]?.dropConnections();
    }
  });

  it('reports a new master once, and ignores one from an earlier epoch', async () => {
    clock = useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    for (const sentinel of servers) sentinel.reportMaster('first', 5);
    const moves: string[] = [];
    const watcher = watch(NEVER_MS, (address) => moves.push(address));
    await watcher.locate();
    // Waits for two queries, because the second one proves that the replies to the first were processed.
    const awaitPoll = async (): Promise<void> => {
      const before = servers.map(({ queryCount }) => queryCount);
      await tickUntil(() => servers.every(({ queryCount }, index) => queryCount > (before[index] ?? 0) + 1));
    };
    await awaitPoll();
    expect(moves).to.deep.equal([]);
    for (const sentinel of servers) sentinel.reportMaster('previous', 4);
    await awaitPoll();
    expect(moves).to.deep.equal([]);
    for (const sentinel of servers) sentinel.reportMaster('second', 6);
    await tickUntil(() => moves.length > 0);
    await clock.tickAsync(10 * POLL_INTERVAL_MS);
    expect(moves).to.deep.equal(['second:6379']);
  });

  for (const [epoch, why] of [
    [0, 'were told to monitor the group again'],
    [4, 'have reverted to an older state'],
  ] as const) {
    it(`accepts another master with the lower epoch ${epoch} if all Sentinels ${why}`, async () => {
      clock = useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
      for (const sentinel of servers) sentinel.reportMaster('first', 5);
      const moves: string[] = [];
      await watch(NEVER_MS, (address) => moves.push(address)).locate();
      for (const sentinel of servers) sentinel.reportMaster('other', epoch);
      await tickUntil(() => moves.length > 0);
      expect(moves).to.deep.equal(['other:6379']);
    });
  }

  it('ignores a master with a lower epoch if one Sentinel still reports the current one, or if it is a replica', async () => {
    clock = useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    for (const sentinel of servers) sentinel.reportMaster('first', 5);
    const moves: string[] = [];
    await watch(NEVER_MS, (address) => moves.push(address)).locate();
    const awaitManyPolls = async (): Promise<void> => {
      const before = servers.map(({ queryCount }) => queryCount);
      await tickUntil(() => servers.every(({ queryCount }, index) => queryCount > (before[index] ?? 0) + 8));
    };
    for (const sentinel of servers.slice(0, 2)) sentinel.reportMaster('other', 0);
    await awaitManyPolls();
    expect(moves).to.deep.equal([]);
    for (const sentinel of servers) sentinel.reportMaster('other', 0, 'slave');
    await awaitManyPolls();
    expect(moves).to.deep.equal([]);
  });

  describe('that report different addresses with one epoch', () => {
    const report = (...hosts: readonly string[]): void =>
      servers.forEach((sentinel, index) => sentinel.reportMaster(hosts[index] ?? '', 5));
    /** Locates the master while one Sentinel replies only after the replies of the others have been read. */
    const locateWithSlow = async (watcher: TopologyWatcher, slow: FakeSentinel): Promise<string | undefined> => {
      slow.hold();
      const others = servers.filter((sentinel) => sentinel !== slow);
      const before = others.map(({ queryCount }) => queryCount);
      const located = watcher.locate();
      await until(() => others.every(({ queryCount }, index) => queryCount > (before[index] ?? 0)), 'two have replied');
      await sleep(20);
      slow.release();
      return (await located)?.host;
    };

    it('chooses the most frequent address, whichever replies come first', async () => {
      for (const hosts of [
        ['rare', 'common', 'common'],
        ['common', 'rare', 'common'],
      ]) {
        report(...hosts);
        expect(await locateWithSlow(watch(), servers[2])).to.equal('common');
      }
    });

    it('keeps the current address, even if only the slowest Sentinel reports it', async () => {
      report('current', 'current', 'current');
      const watcher = watch();
      await watcher.locate();
      report('other', 'other', 'current');
      expect(await locateWithSlow(watcher, servers[2])).to.equal('current');
    });

    it('stays while any Sentinel reports the current address, and moves when none does', async () => {
      clock = useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
      report('current', 'current', 'current');
      const moves: string[] = [];
      await watch(NEVER_MS, (address) => moves.push(address)).locate();
      report('other', 'other', 'current');
      const before = servers[2].queryCount;
      await tickUntil(() => servers[2].queryCount > before + 5 || moves.length > 0);
      expect(moves).to.deep.equal([]);

      report('other', 'other', 'other');
      await tickUntil(() => moves.length > 0);
      expect(moves).to.deep.equal(['other:6379']);
    });

    it('does not wait for a hung Sentinel while another one reports the current address', async () => {
      report('current', 'current', 'current');
      const watcher = watch();
      await watcher.locate();
      report('other', 'current', 'other');
      servers[2].hold();
      expect((await watcher.locate())?.host).to.equal('current');
    });

    it('leaves an address that has failed, unless it is the most frequent one', async () => {
      report('dead', 'dead', 'dead');
      const watcher = watch();
      await watcher.locate();
      report('former', 'dead', 'dead');
      watcher.onLocationFailed();
      expect((await watcher.locate())?.host).to.equal('dead');

      report('dead', 'second', 'third');
      watcher.onLocationFailed();
      expect(await locateWithSlow(watcher, servers[2])).to.be.oneOf(['second', 'third']);
    });

    it('follows the majority if the ACL denies reading the epoch', async () => {
      report('old', 'old', 'old');
      const watcher = watch();
      await watcher.locate();
      report('old', 'new', 'new');
      for (const sentinel of servers) sentinel.state = '-NOPERM this user has no permissions\r\n';
      expect(await locateWithSlow(watcher, servers[2])).to.equal('new');
    });
  });

  it('cannot rule out a failover while a Sentinel hangs in the TLS handshake', async () => {
    const target: SentinelGroup = { kind: 'sentinel', masterName: 'm', sentinels: [servers[0].hostAndPort] };
    const tls = { secureContext: createSecureContext(), servername: null, rejectUnauthorized: true };
    const watcher = newTopologyWatcher({ ...endpointAt(0), target, tls }, 100, () => {});
    watchers.push(watcher);

    await until(async () => (await watcher.checkForFailover()) === 'unanswered', 'the Sentinel counts as silent');
  });

  it('counts a failover as in progress until it has followed it', async () => {
    clock = useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    for (const sentinel of servers) sentinel.reportMaster('old', 5);
    const watcher = watch();
    await watcher.locate();
    servers[0].reportMaster('alias', 5);
    expect(await watcher.checkForFailover()).to.equal('none');

    for (const sentinel of servers) sentinel.reportMaster('new', 6);
    expect(await watcher.checkForFailover()).to.equal('in-progress');
    await watcher.locate();
    expect(await watcher.checkForFailover()).to.equal('none');
  });

  it('can be closed while the Sentinels hang', async () => {
    const watcher = watch();
    const located = rejectionOf(watcher.locate());
    await until(() => servers.every(({ queryCount }) => queryCount > 0), 'every Sentinel has received a query');
    await watcher.close();
    expect((await located).kind).to.equal('unreachable');
  });

  it('does not start polling if it is closed after one Sentinel has replied', async () => {
    clock = useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    servers[0].reportMaster('here', 1);
    const watcher = watch();
    const located = rejectionOf(watcher.locate());
    while (servers.some(({ queryCount }) => queryCount === 0)) await new Promise((resolve) => setImmediate(resolve));
    // Query the first Sentinel through another watcher. Once that reply is here, the earlier one has arrived too.
    const secondWatcher = watch(NEVER_MS, () => {}, [servers[0].hostAndPort]);
    await secondWatcher.locate();
    await secondWatcher.close();
    await new Promise((resolve) => setImmediate(resolve));
    await watcher.close();
    expect((await located).kind).to.equal('closed');
    expect(clock.countTimers()).to.equal(0);
  });
});

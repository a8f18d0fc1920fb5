import { expect } from 'chai';
import type { RedisLockOptions } from '../../../lib';
import { nextTick } from '../../support/fakeTimers';
import { gate } from '../../support/gate';
import { MasterConnection } from '../../support/MasterConnection';
import { RedisServer } from '../../support/RedisServer';
import { Client, hostAt, type Target } from './Client';
import { PacedClock } from './PacedClock';
import type { Setup } from './setups';

/** The `node_timeout` of the rows that are about timeouts. It is the default. */
export const NODE_TIMEOUT_MS = 500;

/** After this time without a request, the library allows for a firewall that has dropped the connection. */
export const IDLE_MS = 3 * NODE_TIMEOUT_MS;

/** The servers and clients of one row. Everything that is started here is stopped by {@link Site.close}. */
export class Site {
  private readonly servers = new Map<RedisServer, MasterConnection | null>();
  private readonly hung = new Set<RedisServer>();
  /** Opens when a server is made to hang, so that nobody goes on waiting for its reply. */
  private nextHang = gate();
  private readonly cleanUps: (() => Promise<unknown>)[] = [];
  private options: RedisLockOptions = {};
  private clients: Readonly<Record<'holder' | 'caller' | 'waiter', Client>> | null = null;

  constructor(readonly setup: Setup) {}

  /** The client that has taken locks before the event. */
  get holder(): Client {
    return this.clients?.holder ?? expect.fail('the row has not connected');
  }

  /** The client that competes for those locks, and adopts the ones that were handed over. */
  get caller(): Client {
    return this.clients?.caller ?? expect.fail('the row has not connected');
  }

  /** The client whose calls have been waiting since before the event. Their retries would keep the other two from being idle. */
  get waiter(): Client {
    return this.clients?.waiter ?? expect.fail('the row has not connected');
  }

  /** Registers a step for {@link close}, which runs the latest one first. */
  onClose(cleanUp: () => Promise<unknown>): void {
    this.cleanUps.unshift(cleanUp);
  }

  /** Starts a server without keys, such as a replica or a node that rejoins its cluster. */
  async startServer(args: readonly string[] = []): Promise<RedisServer> {
    const setupArgs = await this.setup.serverArgs(this, args.includes('--cluster-enabled') ? 'cluster' : 'master');
    const server = await RedisServer.start({ args: ['--repl-diskless-sync-delay', '0', ...setupArgs, ...args] });
    this.onClose(() => server.stop());
    this.watch(server);
    return server;
  }

  /** Starts masters, with the keys that the setup gives them. */
  async startServers(count: number): Promise<readonly [RedisServer, ...RedisServer[]]> {
    const servers: [RedisServer, ...RedisServer[]] = [await this.startServer()];
    while (servers.length < count) servers.push(await this.startServer());
    for (const server of servers) await this.setup.fill(server);
    return servers;
  }

  /** Includes a server in {@link waitForServers}. */
  watch(server: RedisServer): void {
    this.servers.set(server, null);
    this.onClose(async () => this.servers.get(server)?.close());
  }

  /** Gives the clients that are opened from now on a short `node_timeout`, and a clock on which only the row makes it expire. */
  useTimeouts(): PacedClock {
    this.options = { node_timeout: NODE_TIMEOUT_MS };
    return this.paceClock();
  }

  /** Gives the clients that are opened from now on a clock that a stall stops, so that no round outlasts its limit of 2 s. */
  paceClock(): PacedClock {
    const clock = new PacedClock(() => this.pingServers());
    this.onClose(() => clock.restore());
    return clock;
  }

  /** Opens a client, and waits until all of its masters vote. */
  async open(targets: readonly Target[]): Promise<Client> {
    const client = new Client(targets, this.setup.login, { ...this.setup.options, ...this.options });
    this.onClose(() => client.close());
    await client.lock.open(null);
    await client.waitForAllVotes();
    return client;
  }

  /** Opens the holder, the caller and the waiter. */
  async connect(targets: readonly Target[]): Promise<void> {
    const [holder, caller] = [await this.open(targets), await this.open(targets)];
    this.clients = { holder, caller, waiter: await this.open(targets) };
  }

  /** Starts independent masters, and connects to them. */
  async connectToMasters(count: number): Promise<readonly [RedisServer, ...RedisServer[]]> {
    const servers = await this.startServers(count);
    await this.connect(servers.map(hostAt));
    return servers;
  }

  /** Replaces the caller with a new client, as a rolling update does. */
  async restartCaller(targets: readonly Target[]): Promise<void> {
    await this.caller.close();
    this.clients = { holder: this.holder, caller: await this.open(targets), waiter: this.waiter };
  }

  async waitForAllVotes(): Promise<void> {
    await Promise.all([this.holder.waitForAllVotes(), this.caller.waitForAllVotes()]);
  }

  async hang(servers: readonly RedisServer[]): Promise<void> {
    for (const server of servers) this.hung.add(server);
    this.nextHang.open();
    this.nextHang = gate();
    await Promise.all(servers.map((server) => server.pause()));
  }

  async resume(): Promise<void> {
    await Promise.all([...this.hung].map((server) => server.resume()));
    this.hung.clear();
  }

  /**
   * Waits until the responsive servers have run what this process has sent to them. A call returns as soon as a quorum has
   * replied, so another client's request could otherwise overtake it on the remaining server.
   */
  async waitForServers(): Promise<void> {
    await nextTick();
    // A server may reply to the first PING before it reads its other connections.
    await this.pingServers();
    await this.pingServers();
  }

  async close(): Promise<void> {
    await this.resume();
    for (const cleanUp of this.cleanUps.splice(0)) await cleanUp();
  }

  private async pingServers(): Promise<void> {
    const responsive = [...this.servers.keys()].filter((server) => server.pid !== undefined && !this.hung.has(server));
    await Promise.race([Promise.all(responsive.map((server) => this.ping(server))), this.nextHang.passed]);
  }

  private async ping(server: RedisServer): Promise<void> {
    const previous = this.servers.get(server);
    const connection = previous?.isClosed === false ? previous : new MasterConnection(server.endpoint);
    this.servers.set(server, connection);
    // The row may kill the server or the connection at any moment, and then there is nothing to wait for.
    await connection.call('PING').catch(() => {});
  }
}

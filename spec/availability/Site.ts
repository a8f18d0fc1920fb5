import { expect } from 'chai';
import type { RedisLockOptions } from '../../lib';
import { nextTick } from '../support/fakeTimers';
import { gate } from '../support/gate';
import { MasterConnection } from '../support/MasterConnection';
import { RedisServer } from '../support/RedisServer';
import { addressOf, Client, hostAt, type Target } from './Client';
import { PacedClock } from './PacedClock';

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
  private pair: { readonly holder: Client; readonly caller: Client } | null = null;

  /** The client that has taken locks before the event. */
  get holder(): Client {
    return this.pair?.holder ?? expect.fail('the row has not connected');
  }

  /** The client that competes for those locks, and adopts the ones that were handed over. */
  get caller(): Client {
    return this.pair?.caller ?? expect.fail('the row has not connected');
  }

  /** Registers a step for {@link close}, which runs the latest one first. */
  onClose(cleanUp: () => Promise<unknown>): void {
    this.cleanUps.unshift(cleanUp);
  }

  async startServer(args: readonly string[] = []): Promise<RedisServer> {
    const server = await RedisServer.start({ args: ['--repl-diskless-sync-delay', '0', ...args] });
    this.onClose(() => server.stop());
    this.watch(server);
    return server;
  }

  async startServers(count: number): Promise<readonly [RedisServer, ...RedisServer[]]> {
    const servers: [RedisServer, ...RedisServer[]] = [await this.startServer()];
    while (servers.length < count) servers.push(await this.startServer());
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
    const clock = new PacedClock(() => this.pingServers());
    this.onClose(() => clock.restore());
    return clock;
  }

  /** Opens a client, and waits until all of its masters vote. */
  async open(targets: readonly Target[]): Promise<Client> {
    const client = new Client(targets, this.options);
    this.onClose(() => client.close());
    await client.lock.open(null);
    await client.waitForAllVotes();
    return client;
  }

  /** Opens the holder and the caller. */
  async connect(targets: readonly Target[]): Promise<void> {
    this.pair = { holder: await this.open(targets), caller: await this.open(targets) };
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
    this.pair = { holder: this.holder, caller: await this.open(targets) };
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
    const connection = previous?.isClosed === false ? previous : new MasterConnection(addressOf(server));
    this.servers.set(server, connection);
    // The row may kill the server or the connection at any moment, and then there is nothing to wait for.
    await connection.call('PING').catch(() => {});
  }
}

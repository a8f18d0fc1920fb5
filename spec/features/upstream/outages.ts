import { RedisServer } from '../../support/RedisServer';
import { replicate } from '../../support/replicate';
import { SentinelServer } from '../../support/SentinelServer';
import { TcpProxy } from '../../support/TcpProxy';
import type { ClientOptions } from './Host';

/** Servers, and a fault that leaves them without a majority. */
export interface Outage {
  /** One entry for each client of a host. */
  readonly addresses: readonly ClientOptions[];
  /** Whether the connections stay open, so that the clients do not notice the outage. */
  readonly isSilent?: boolean;
  begin(): Promise<unknown>;
  end(): Promise<unknown>;
  stop(): Promise<unknown>;
}

const PERSISTENT = ['--appendonly', 'yes', '--appendfsync', 'always', '--repl-diskless-sync-delay', '0'];

const addressOf = ({ port }: { readonly port: number }): { host: string; port: number } => ({
  host: '127.0.0.1',
  port,
});
const startServers = (count: number): Promise<RedisServer[]> =>
  Promise.all(Array.from({ length: count }, () => RedisServer.start({ args: PERSISTENT })));

type Step = 'kill' | 'start' | 'restartEmpty' | 'pause' | 'resume' | 'stop';

/** Does something to a majority of `count` servers. */
export async function onServers(count: number, begin: Step, end: Step): Promise<Outage> {
  const servers = await startServers(count);
  const majority = servers.slice(Math.floor((count - 1) / 2));
  const each = (list: readonly RedisServer[], step: Step) => () => Promise.all(list.map((server) => server[step]()));
  return {
    addresses: servers.map(addressOf),
    isSilent: begin === 'pause',
    begin: each(majority, begin),
    end: each(majority, end),
    stop: each(servers, 'stop'),
  };
}

/** The network resets the connections to two of three servers, and refuses new ones. */
export async function cutOffTwoOfThree(): Promise<Outage> {
  const servers = await startServers(3);
  const proxies = await Promise.all(servers.map(({ port }) => TcpProxy.start(port)));
  return {
    addresses: proxies.map(addressOf),
    begin: () => Promise.all(proxies.slice(1).map((proxy) => proxy.close())),
    end: () => Promise.all(proxies.map((proxy) => proxy.accept())),
    stop: () => Promise.all([...proxies.map((proxy) => proxy.close()), ...servers.map((server) => server.stop())]),
  };
}

/** The master of a Sentinel group crashes. The Sentinel alone is too few to start a failover, until the outage is to end. */
export async function crashBehindSentinel(): Promise<Outage> {
  const [master, replica] = (await startServers(2)) as [RedisServer, RedisServer];
  await replicate(master, replica);
  const sentinel = await SentinelServer.start([{ name: 'locks', port: master.port, quorum: 2 }]);
  return {
    addresses: [{ sentinels: [addressOf(sentinel)], name: 'locks' }],
    async begin() {
      // The replica must have the locks that are to be extended and released.
      await replicate(master, replica);
      await master.kill();
    },
    end: () => sentinel.command('SENTINEL', 'SET', 'locks', 'quorum', 1),
    stop: () => Promise.all([sentinel.stop(), master.stop(), replica.stop()]),
  };
}

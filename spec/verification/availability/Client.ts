import { Cluster, Redis } from 'ioredis';
import type { ApplicationException } from 'pip-services4-commons-node';
import { Redlock, RedisLock, type Lease, type RedisConnectionConfig, type RedisLockOptions } from '../../../lib';
import { LIFECYCLE } from '../../../lib/api/internalMembers';
import { disconnectCluster } from '../../support/cluster/disconnectCluster';
import { collectErrors, GENEROUS_TIMEOUTS } from '../../support/locks';
import { isReady } from '../../support/readiness';
import { PATIENT_MS, until } from '../../support/until';

/** The TTL of every lock, and the restart guard. No row lasts that long, so neither an expiry nor a quarantine can end in it. */
export const TTL_MS = 600_000;

/** The remaining time that a lease reports while its renewals are hurried. They are due after a half or a third of it. */
const HURRIED_MS = 90;

/** In a cluster of three primaries, these hash tags belong to the first, the second and the third. */
export const HASH_TAGS = ['{b}', '{c}', '{a}'] as const;

interface Address {
  readonly host: string;
  readonly port: number;
}

/** Empty for the default user. */
export interface Login {
  readonly username?: string;
  readonly password?: string;
}

/** One master or one cluster, in the form that `RedisLock` takes, and as a client for the drop-in class. */
export interface Target {
  readonly connection: RedisConnectionConfig;
  createClient(login: Login): Redis | Cluster;
}

export const addressOf = ({ port }: Pick<Address, 'port'>): Address => ({ host: '127.0.0.1', port });
const format = ({ port }: Pick<Address, 'port'>): string => `127.0.0.1:${port}`;

/** `ioredis` starts a timer when it disconnects from a server that is gone, and by default that would outlast the row. */
const CLIENT_OPTIONS = { lazyConnect: true, disconnectTimeout: 0 } as const;

export const hostAt = (server: Pick<Address, 'port'>): Target => ({
  connection: addressOf(server),
  createClient: (login) => new Redis({ ...addressOf(server), ...login, ...CLIENT_OPTIONS }),
});

export const groupAt = (sentinels: readonly Pick<Address, 'port'>[], name: string): Target => ({
  connection: { sentinels: sentinels.map(format), master_name: name },
  createClient: (login) => new Redis({ sentinels: sentinels.map(addressOf), name, ...login, ...CLIENT_OPTIONS }),
});

export const clusterAt = (nodes: readonly Pick<Address, 'port'>[]): Target => ({
  connection: { cluster: nodes.map(format) },
  createClient: (login) =>
    new Cluster(nodes.map(addressOf), {
      redisOptions: { ...login, ...CLIENT_OPTIONS },
      lazyConnect: true,
      slotsRefreshTimeout: PATIENT_MS,
    }),
});

let warmUpCount = 0;

/** Stands for one process of an application. It has a `RedisLock` and a drop-in `Redlock`, each with its own connections. */
export class Client {
  readonly lock: RedisLock;
  readonly redlock: Redlock;
  /** The errors that the `RedisLock` has logged. */
  readonly errors: ApplicationException[] = [];

  constructor(targets: readonly Target[], login: Login, overrides: RedisLockOptions) {
    const options = { ...GENEROUS_TIMEOUTS, ttl: TTL_MS, restart_guard: TTL_MS, ...overrides };
    this.lock = new RedisLock({ connections: targets.map(({ connection }) => ({ ...connection, ...login })), options });
    this.lock.setReferences(collectErrors(this.errors));
    const clients = targets.map((target) => target.createClient(login).on('error', () => {}));
    this.redlock = new Redlock(clients, { retryCount: 0, options });
  }

  /** Whether all masters of the `RedisLock` can vote. */
  get hasAllVotes(): boolean {
    return isReady(this.lock);
  }

  /** Waits until all masters vote, as the manual tells an operator to do between two steps of a procedure. */
  async waitForAllVotes(): Promise<void> {
    // The drop-in class has no status, but its locks list the masters that did not grant them.
    const isGrantedByAll = async (hashTag: string): Promise<boolean> => {
      const lock = await this.redlock.acquire([`${hashTag}warm-up/${(warmUpCount += 1)}`], TTL_MS);
      const stats = await lock.attempts.at(-1);
      await lock.release();
      return stats?.votesAgainst.size === 0;
    };
    for (const hashTag of HASH_TAGS) {
      await until(() => isGrantedByAll(hashTag), 'all masters vote for the drop-in class', PATIENT_MS);
    }
    // This comes last, because the status is out of date until the process has noticed that a server is gone.
    await until(() => this.hasAllVotes, 'all masters are ready', PATIENT_MS);
  }

  /**
   * Has an `autoRenew` lease renewed now and then every few ms, with a retry after each failure, until the returned function is
   * called. The lease understates its remaining time to get that. A short TTL would too, but could expire on a busy machine.
   */
  hurryRenewals(lease: Lease): () => void {
    const remaining = lease.remaining.bind(lease);
    lease.remaining = () => Math.min(remaining(), HURRIED_MS);
    this.lock[LIFECYCLE].session?.renewer.reschedule(lease);
    return () => void (lease.remaining = remaining);
  }

  async close(): Promise<void> {
    const clients = [...this.redlock.clients] as (Redis | Cluster)[];
    // `quit` would connect a client that was never used, and would wait for a server that is down.
    for (const client of clients) {
      const quit = (): unknown => (client instanceof Cluster ? disconnectCluster(client) : client.disconnect());
      Object.assign(client, { quit });
    }
    const leases = this.lock[LIFECYCLE].session?.leases.validLeases() ?? [];
    // A hand-over leaves the lock on the masters, and spares the row the time that `close` would give its holder.
    for (const lease of leases) lease.handOver();
    await Promise.all([this.lock.close(null), this.redlock.quit()]);
  }
}

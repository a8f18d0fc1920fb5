/**
 * Detects an application that creates a `RedisLock` for each request, or on each hot reload, and never closes it. Each
 * instance has its own connections, so the server would eventually refuse all of its clients.
 */
import type { ConnectionConfig } from '../../config/settings/ConnectionConfig';
import type { MasterSet } from '../../quorum/MasterSet';
import { haveSameServers } from '../../quorum/sameServers';

/** A service needs one instance or a few. The smallest plans of hosted services allow about 20 connections. */
const WARNING_THRESHOLD = 10;

/** An instance that was open when it was last checked. The references are weak so that a closed one can be freed. */
interface Instance {
  /** The injected client that it was created from, or any string if it was given addresses. */
  readonly origin: WeakRef<object> | string;
  readonly masterSet: WeakRef<MasterSet>;
  readonly hasWarned: boolean;
}

/** A hot reload may evaluate this module again, so the list is kept on the global object. */
const INSTANCES = Symbol.for('pip-services4-redlock-node.instances.1');
const shared = globalThis as { [INSTANCES]?: readonly Instance[] };

/**
 * Records an instance that has just opened.
 *
 * @returns a warning if it is one too many for its client or its masters, unless another open one has already warned
 */
export function countInstance(connections: readonly ConnectionConfig[], masterSet: MasterSet): string | null {
  const { masters } = masterSet;
  if (masters.some(({ endpoint }) => endpoint.target.kind === 'memory')) return null;
  const [client] = connections.flatMap((connection) => connection.client?.unwrap() ?? []);
  const open = (shared[INSTANCES] ?? []).filter(isOpen);
  const alike = open.filter(({ origin, masterSet: other }) => {
    if (typeof origin !== 'string') return client !== undefined && origin.deref() === client;
    return client === undefined && haveSameServers(masters, other.deref()?.masters ?? [], false);
  });
  const shouldWarn = alike.length + 1 >= WARNING_THRESHOLD && !alike.some(({ hasWarned }) => hasWarned);
  const origin = client === undefined ? 'addresses' : new WeakRef(client);
  shared[INSTANCES] = [...open, { origin, masterSet: new WeakRef(masterSet), hasWarned: shouldWarn }];
  if (!shouldWarn) return null;
  return (
    `${alike.length + 1} RedisLock instances were created ` +
    `${client === undefined ? 'for the same masters' : 'from one client'} and are still open in this process. ` +
    'Each has its own connections, so create one and share it, or close each one after use. If your modules are ' +
    'hot-reloaded, keep the instance on globalThis'
  );
}

function isOpen({ masterSet }: Instance): boolean {
  return masterSet.deref()?.masters.some(({ state }) => state.kind !== 'closed') === true;
}

/**
 * Obtains the options of a client from `createSentinel()` of `redis` (node-redis). The client keeps them in a private
 * field and has no getter, so they can only be observed where it passes them on. Neither way sends a command.
 */

/** The members of a Sentinel client that this file uses. */
interface SentinelClient {
  /** The client itself, also if this object is a view of it from `withCommandOptions()`. */
  readonly _self: object;
  /** Version 6: passes the options to the constructor of the object on which it is called. */
  readonly duplicate?: (this: object) => object;
  /** Waits for a free connection of the client's pool, and calls the function with a lease on it. */
  use<T>(callback: (lease: object) => Promise<T>): Promise<T>;
}

/** The base class of leases. Version 5 passes the options to `create` for every lease. */
interface LeaseClass {
  create: (options: object, ...rest: unknown[]) => object;
}

const optionsByClient = new WeakMap<object, object>();

export const isSentinelClient = (client: object): boolean => 'getSentinelNode' in client && 'use' in client;

/** Returns null for a client of version 5 until {@link loadSentinelOptions} has finished. */
export function sentinelOptions(client: object): object | null {
  const { _self, duplicate } = client as SentinelClient;
  if (duplicate === undefined) return optionsByClient.get(_self) ?? null;
  // With this constructor, `duplicate` returns the options instead of a new client.
  function constructor(options: object): object {
    return options;
  }
  return duplicate.call(Object.create({ constructor, _self }) as object);
}

/**
 * Makes the options of a version 5 client available. It takes two leases, one after the other: the first reveals the
 * class of leases, and the second is created while that class's factory is observed. The promise stays pending for as
 * long as the client has no free connection.
 */
export async function loadSentinelOptions(client: object): Promise<void> {
  if (sentinelOptions(client) !== null) return;
  const sentinel = client as SentinelClient;
  const leaseClass = await sentinel.use(async (lease) => Object.getPrototypeOf(lease.constructor) as LeaseClass);
  // All Sentinel clients share the factory, so other clients' leases may be created in the meantime.
  const optionsByLease = new WeakMap<object, object>();
  const original = leaseClass.create;
  const observed: LeaseClass['create'] = (options, ...rest) => {
    const lease = original.call(leaseClass, options, ...rest);
    optionsByLease.set(lease, options);
    return lease;
  };
  leaseClass.create = observed;
  try {
    const options = await sentinel.use(async (lease) => optionsByLease.get(lease));
    if (options !== undefined) optionsByClient.set(sentinel._self, options);
  } finally {
    // If a concurrent call has wrapped the factory again, its observer must stay in place. Ours is harmless.
    if (leaseClass.create === observed) leaseClass.create = original;
  }
}

/**
 * The leases whose token the program knows, as the `value` of a lock of the `Redlock` class. Another process may extend
 * such a lock with the same token. The expiry of the lease then says nothing about the lock, and must not delete it.
 */
export const leasesWithSharedToken = new WeakSet<object>();

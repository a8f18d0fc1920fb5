/**
 * The leases whose token the program knows, as the `value` of a lock of the `Redlock` class. Another process may extend
 * or release such a lock with the same token. The expiry of the lease then says nothing about the lock, and must not
 * delete it, and a lock that is gone need not have been lost.
 */
export const leasesWithSharedToken = new WeakSet<object>();

/** An application for a system without Redis, such as the Windows job of CI. It runs where the package is installed. */
import assert from 'node:assert/strict';
import { RedisLock } from 'pip-services4-redlock-node';

const [holder, rival] = [new RedisLock('memory://installed'), new RedisLock('memory://installed')];
const lease = await holder.mutex('invoices').acquire();
assert.equal(await rival.mutex('invoices').tryAcquire(), null);
await lease.release();
assert.equal(await rival.mutex('invoices').withLock(() => 'held'), 'held');
await Promise.all([holder.close(), rival.close()]);
console.log('The installed package takes and releases a lock.');

import type { Cluster } from 'ioredis';
import { sleep } from '../sleep';

/**
 * Disconnects a client whose `disconnectTimeout` is 0, and waits until it has no timer left.
 *
 * A client that has lost its nodes keeps asking them for their slots, each time on a connection of its own, which
 * `disconnect` does not close. When that connection fails, ioredis starts a timer, which would be reported as a leak.
 */
export async function disconnectCluster(client: Cluster): Promise<void> {
  client.disconnect();
  // This call joins the refresh in flight. Without one, it ends at once, because the client has no node left to ask.
  await new Promise((resolve) => client.refreshSlotsCache(resolve));
  // Timers of equal length fire in order, and Node.js counts 0 ms as 1 ms, so those of ioredis fire before this one.
  await sleep(1);
}

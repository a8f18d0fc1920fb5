/** Sets up the lock that one side of the HTTP service takes for each request. */
import { redisSemaphore, redlockUsing, withLock, type Work } from './contenders';
import type { Contender } from './measure';
import { clientOptionsOf, libraryOf } from './messages';
import type { ServiceSettings } from './ServiceProcess';

/** How long a request holds its lock, as for a query to a database. */
const WORK_MS = 2;

const work: Work = async (signal) => {
  await new Promise((resolve) => setTimeout(resolve, WORK_MS));
  signal.throwIfAborted();
};

export function serviceContender({ name, masters, version }: ServiceSettings): Promise<Contender> {
  if (name === 'this library') return withLock(masters, version, {}, work);
  const peer = libraryOf(name) === 'redlock alone' ? redlockUsing : redisSemaphore;
  return peer(masters, work, clientOptionsOf(name));
}

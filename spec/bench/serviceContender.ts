/** Sets up the lock that one side of the HTTP service takes for each request. */
import { redisSemaphore, redlockUsing, withLock, type Work } from './contenders';
import type { Contender } from './measure';
import type { ServiceSide } from './messages';
import type { ServiceSettings } from './ServiceProcess';

/** How long a request holds its lock, as for a query to a database. */
const WORK_MS = 2;

const work: Work = async (signal) => {
  await new Promise((resolve) => setTimeout(resolve, WORK_MS));
  signal.throwIfAborted();
};

export function serviceContender({ name, masters, version }: ServiceSettings): Promise<Contender> {
  const contenders: Readonly<Record<ServiceSide, () => Promise<Contender>>> = {
    'this library': () => withLock(masters, version, {}, work),
    'redlock alone': () => redlockUsing(masters, work),
    'redlock auto-pipelined': () => redlockUsing(masters, work, { enableAutoPipelining: true }),
    'redis-semaphore': () => redisSemaphore(masters, work),
    'redis-semaphore auto-pipelined': () => redisSemaphore(masters, work, { enableAutoPipelining: true }),
  };
  return contenders[name]();
}

/** A chaos worker process. It competes for locks until the parent tells it to stop. */
import { setTimeout as sleep } from 'node:timers/promises';
import { RedisLock } from '../../lib';
import { nowMs } from './clock';
import { Contender } from './Contender';
import { KEY_PREFIX } from './keys';
import type { Job, Order, Report } from './messages';
import { Random } from '../support/Random';
import { isReady } from '../support/readiness';
import { installRoutes } from './routes';
import { WorkerLog } from './WorkerLog';

const RETRY_MS = 20;
const POLL_MS = 20;

async function main({ name, seed, log, connections, routes, timing }: Job): Promise<void> {
  installRoutes(routes);
  let isStopping = false;
  let isRecoveryRequested = false;
  process.on('message', (order: Order) => {
    if (order.kind === 'stop') isStopping = true;
    else isRecoveryRequested = true;
  });
  const lock = new RedisLock();
  lock.configure({
    connections,
    options: {
      key_prefix: KEY_PREFIX,
      node_timeout: timing.nodeTimeoutMs,
      connect_timeout: timing.connectTimeoutMs,
      restart_guard: timing.restartGuardMs,
      retry_timeout: RETRY_MS,
    },
  });
  const random = (purpose: string): Random => new Random(seed, name, purpose);
  const contender = new Contender(name, lock, new WorkerLog(log), timing, random('contend'));
  while (!isStopping && !(await contender.open())) await sleep(RETRY_MS);
  send({ kind: 'open', atMs: nowMs() });

  const repeat = async (act: () => Promise<void>, maxDelayMs: number): Promise<void> => {
    const delays = random(`pause ${maxDelayMs}`);
    while (!isStopping) {
      await act();
      await sleep(delays.integer(0, maxDelayMs));
    }
  };
  // A master that is ready no longer has an orphaned lock of this worker.
  const reportRecovery = async (): Promise<void> => {
    while (!isStopping && !(isRecoveryRequested && isReady(lock))) await sleep(POLL_MS);
    if (!isStopping) send({ kind: 'recovered' });
  };
  await Promise.all([repeat(() => contender.work(), 20), repeat(() => contender.probe(), 60), reportRecovery()]);
  // Let script calls in flight settle first, because a closed RedisLock can no longer delete orphans. Calls may be in
  // flight for a while if this process has just been resumed.
  await sleep(2 * timing.nodeTimeoutMs);
  while (!isReady(lock)) await sleep(POLL_MS);
  await contender.close();
}

function send(report: Report): void {
  if (process.connected) process.send?.(report);
}

// Exit if the parent does, because nobody else would stop this process.
const exitWithParent = (): never => process.exit(1);
process.once('disconnect', exitWithParent);

void main(JSON.parse(process.argv[2] ?? '') as Job).finally(() => {
  // The process must now exit by itself, which shows that a closed RedisLock leaves no handle open.
  process.off('disconnect', exitWithParent);
  process.disconnect?.();
});

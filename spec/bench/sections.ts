/** Makes worker processes compete for one key for a fixed time, and collects their results. */
import { nowMs } from '../chaos/clock';
import type { Order } from './messages';
import type { WorkerProcess } from './WorkerProcess';

/** The delay between the order and its start, so that all processes start together. */
const LEAD_MS = 100;

let keys = 0;

/** Who competes for the key: each worker process has `clients` clients, and each client has `waiters` callers. */
export interface Workload extends Omit<Extract<Order, { kind: 'open' }>, 'kind'> {
  readonly workers: readonly WorkerProcess[];
  readonly waiters: number;
  readonly windowMs: number;
}

/** Runs the workload, and returns the average time from one critical section to the next. */
export async function msPerSection({ workers, waiters, windowMs, ...open }: Workload): Promise<number> {
  await Promise.all(workers.map((worker) => worker.order({ kind: 'open', ...open })));
  const fromMs = nowMs() + LEAD_MS;
  const deadlineMs = fromMs + windowMs;
  const order = { kind: 'contend', key: `bench:contended:${(keys += 1)}`, waiters, fromMs, deadlineMs } as const;
  const sections = await Promise.all(workers.map((worker) => worker.order(order)));
  await Promise.all(workers.map((worker) => worker.order({ kind: 'close' })));
  return windowMs / sections.reduce((total, count) => total + count, 0);
}

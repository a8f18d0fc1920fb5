/** Makes worker processes compete for one key for a fixed time, and collects their results. */
import { nowMs } from '../chaos/clock';
import type { Order } from './messages';
import type { WorkerProcess } from './WorkerProcess';

/** The delay between the order and its start, so that all processes start together. */
export const LEAD_MS = 100;

let keys = 0;

/** Who competes for the key: each worker process has `clients` clients, and each client has `waiters` callers. */
export interface Workload extends Omit<Extract<Order, { kind: 'open' }>, 'kind'> {
  readonly workers: readonly WorkerProcess[];
  readonly waiters: number;
  readonly windowMs: number;
}

export interface Contest {
  /** The average time from one critical section to the next. It is lowest if one caller takes every turn. */
  readonly msPerSection: number;
  /** The longest wait of any caller, which exposes such unfairness. It cannot exceed the window. */
  readonly longestWaitMs: number;
}

export async function runContest({ workers, waiters, windowMs, ...open }: Workload): Promise<Contest> {
  await Promise.all(workers.map((worker) => worker.order({ kind: 'open', ...open })));
  const fromMs = nowMs() + LEAD_MS;
  const deadlineMs = fromMs + windowMs;
  const order = { kind: 'contend', key: `bench:contended:${(keys += 1)}`, waiters, fromMs, deadlineMs } as const;
  const results = await Promise.all(workers.map((worker) => worker.order(order)));
  await Promise.all(workers.map((worker) => worker.order({ kind: 'close' })));
  return {
    msPerSection: windowMs / results.reduce((total, { sections }) => total + sections, 0),
    longestWaitMs: Math.max(...results.map(({ longestWaitMs }) => longestWaitMs)),
  };
}

/** Measures the time from a release in one process until a waiter in another process has the lock. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Order } from './messages';
import type { WorkerProcess } from './WorkerProcess';

const HAND_OVERS = 320;
/** The number of keys measured in parallel. This saves time, because a polling client is mostly idle. */
const LANES = 4;
/**
 * The waiter waits for a random time before the release, so that releases fall at every point of a polling interval.
 */
const WAIT_MS = { min: 10, max: 110 };
/** A sample is discarded if the waiter started less than this before the release: it may not have been waiting yet. */
const SETTLED_MS = 5;
const TIMEOUT_MS = 9_000;

export type Pair = readonly [WorkerProcess, WorkerProcess];

let keys = 0;

/** @returns the time of each hand-over, in ms */
export async function handOversMs(
  pair: Pair,
  open: Omit<Extract<Order, { kind: 'open' }>, 'kind'>,
  count = HAND_OVERS,
): Promise<readonly number[]> {
  await Promise.all(pair.map((worker) => worker.order({ kind: 'open', ...open })));
  try {
    const lanes = Array.from({ length: LANES }, () => handOvers(pair, `bench:hand-over:${(keys += 1)}`, count / LANES));
    return (await Promise.all(lanes)).flat();
  } finally {
    await Promise.all(pair.map((worker) => worker.order({ kind: 'close' })));
  }
}

async function handOvers(pair: Pair, key: string, count: number): Promise<readonly number[]> {
  const tookMs: number[] = [];
  let [holder, waiter] = pair;
  await holder.order({ kind: 'acquire', key, timeoutMs: TIMEOUT_MS });
  while (tookMs.length < count) {
    const waitMs = WAIT_MS.min + Math.random() * (WAIT_MS.max - WAIT_MS.min);
    const [{ requestedMs, heldMs }, releasedMs] = await Promise.all([
      waiter.order({ kind: 'acquire', key, timeoutMs: TIMEOUT_MS }),
      sleep(waitMs).then(() => holder.order({ kind: 'release', key })),
    ]);
    if (requestedMs + SETTLED_MS < releasedMs) tookMs.push(heldMs - releasedMs);
    [holder, waiter] = [waiter, holder];
  }
  await holder.order({ kind: 'release', key });
  return tookMs;
}

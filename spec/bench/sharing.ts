/** The `--beside` scenarios for read locks and semaphores that many others already hold. */
import type { Lease, RedisLock, TryLeaseOptions } from '../../lib';
import type { Master } from '../support/Master';
import { openLock } from './contenders';
import { sequential, type Measured, type Row } from './measure';

const KEY = 'bench:shared';
/** The other holders keep the lock throughout all measurements. */
const TTL_MS = 600_000;
const PAIRS = 20;
/**
 * How many of the other holders acquire at once. Each call can take a master milliseconds, and all must finish within
 * `node_timeout`.
 */
const BATCH_SIZE = 8;

interface Sharing {
  readonly title: string;
  readonly options: TryLeaseOptions;
  /** How many other holders share the lock during the measurement. */
  readonly otherHolders: number;
}

const SMALL: readonly Sharing[] = [
  { title: 'a reader with 4 other readers', options: { shared: true }, otherHolders: 4 },
  { title: 'the last of 5 permits', options: { places: 5 }, otherHolders: 4 },
];
const LARGE: readonly Sharing[] = [
  { title: 'a reader with 999 other readers', options: { shared: true }, otherHolders: 999 },
  { title: 'the last of 1000 permits', options: { places: 1000 }, otherHolders: 999 },
];

export function sharingRows(rounds: number): readonly Row[] {
  const fewRounds = Math.ceil(rounds / 10);
  return [
    // The rows with few holders show the smallest cost that this method can resolve.
    ...SMALL.flatMap((sharing) => [pairRow(sharing, rounds), costRow(sharing, rounds)]),
    ...LARGE.flatMap((sharing) => [pairRow(sharing, fewRounds, 1), costRow(sharing, fewRounds)]),
  ];
}

function pairRow(sharing: Sharing, rounds: number, warmUp?: number): Row {
  return {
    title: `${sharing.title}: a pair, µs`,
    masters: 3,
    rounds,
    ...(warmUp !== undefined && { warmUp }),
    open: (masters, version) =>
      openShared(masters, version, sharing, (use) => {
        const pair = async (): Promise<void> => void (await (await use()).release());
        return sequential({ name: sharing.title, pair, close: () => Promise.resolve() }, PAIRS);
      }),
  };
}

/**
 * The CPU time of acquire or release, whichever is higher, minus the cost of reading the CPU time. It uses one master,
 * so that a call returns only after that master has done all of its work.
 */
function costRow(sharing: Sharing, rounds: number): Row {
  return {
    title: `${sharing.title}: master CPU, ms per call`,
    masters: 1,
    rounds,
    warmUp: 1,
    open: (masters, version) =>
      openShared(masters, version, sharing, async (use) => {
        let [overhead, acquiring, releasing] = [0, 0, 0];
        for (let pair = 0; pair < PAIRS; pair += 1) {
          const beganMs = await cpuMs(masters);
          const idleMs = await cpuMs(masters);
          const lease = await use();
          const heldMs = await cpuMs(masters);
          await lease.release();
          overhead += idleMs - beganMs;
          acquiring += heldMs - idleMs;
          releasing += (await cpuMs(masters)) - heldMs;
        }
        return (Math.max(acquiring, releasing) - overhead) / PAIRS;
      }),
  };
}

/** @param measure receives a function that acquires the lock alongside the other holders */
async function openShared(
  masters: readonly Master[],
  version: string,
  { options, otherHolders }: Sharing,
  measure: (use: () => Promise<Lease>) => Promise<number>,
): Promise<Measured> {
  const settings = { restart_guard: TTL_MS };
  const [holder, user] = [await openLock(masters, version, settings), await openLock(masters, version, settings)];
  const held = await fill(holder, options, otherHolders);
  const use = async (): Promise<Lease> => {
    const lease = await user.tryAcquireLease('bench', KEY, TTL_MS, options);
    if (lease === null) throw new Error(`${KEY} was not granted`);
    return lease;
  };
  return {
    measure: () => measure(use),
    close: async () => {
      await inBatches(held, (lease) => lease.release());
      await Promise.all([holder.close('bench'), user.close('bench')]);
    },
  };
}

function fill(holder: RedisLock, options: TryLeaseOptions, count: number): Promise<readonly Lease[]> {
  const acquire = (): Promise<Lease> => holder.acquireLease('bench', KEY, TTL_MS, { ...options, timeout: TTL_MS });
  return inBatches(Array<null>(count).fill(null), acquire);
}

async function inBatches<From, To>(items: readonly From[], step: (item: From) => Promise<To>): Promise<readonly To[]> {
  const done: To[] = [];
  for (let offset = 0; offset < items.length; offset += BATCH_SIZE) {
    done.push(...(await Promise.all(items.slice(offset, offset + BATCH_SIZE).map((item) => step(item)))));
  }
  return done;
}

/** The CPU time that the masters have used. Other load on the machine hardly affects it. */
async function cpuMs(masters: readonly Master[]): Promise<number> {
  const infos = await Promise.all(masters.map((master) => master.command('INFO', 'cpu')));
  const found = infos.join('\n').matchAll(/^used_cpu_(?:sys|user):([\d.]+)/gm);
  return [...found].reduce((sum, [, seconds]) => sum + Number(seconds) * 1000, 0);
}

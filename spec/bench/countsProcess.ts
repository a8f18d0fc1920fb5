/** A process that counts the cost of one kind of call, reports it, and exits. */
import { setTimeout as sleep } from 'node:timers/promises';
import { getHeapStatistics, promiseHooks } from 'node:v8';
import {
  behindLocalHolder,
  dropIn,
  facade,
  flight,
  listOfKeys,
  redlockAlone,
  redlockUsing,
  THIS_VERSION,
  withLock,
  withStopSignal,
} from './contenders';
import type { Endpoint } from './Endpoint';
import { InstantReplies } from './InstantReplies';
import { type Contender, LANES, median } from './measure';

const WARM_UP_BURSTS = 300;
const COUNTED_BURSTS = 51;

/** The default owner contains the host name and the process ID, whose lengths would show in the bytes sent. */
const OPTIONS = { owner: 'worker/1234/1' };

const CONTENDERS = {
  tryAcquireLock: (masters) => facade(masters, THIS_VERSION, OPTIONS),
  withLock: (masters) => withLock(masters, THIS_VERSION, OPTIONS),
  'withLock with stopOn': (masters) => withStopSignal(masters, OPTIONS),
  'withLock, and another behind its callback': (masters) => behindLocalHolder(masters, OPTIONS),
  'withLock on 10 keys': (masters) => listOfKeys(masters, OPTIONS, 10),
  singleFlight: (masters) => flight(masters, OPTIONS),
  "the drop-in's acquire": (masters) => dropIn(masters, OPTIONS, 'acquire'),
  "the drop-in's using": (masters) => dropIn(masters, OPTIONS, 'using'),
  "redlock's acquire": redlockAlone,
  "redlock's using": redlockUsing,
} satisfies Record<string, (masters: readonly Endpoint[]) => Promise<Contender>>;

export type CountedCall = keyof typeof CONTENDERS;

export type Counts = Readonly<Record<'promises' | 'clockReadings' | 'heapBytes' | 'sentBytes', number>>;

const [call, masters] = JSON.parse(process.argv[2] ?? '') as [CountedCall, readonly Endpoint[]];
const replies = new InstantReplies(call === 'withLock on 10 keys' ? 10 : 1);
let serial = 1_000_000;

/** Runs bursts of locks, and returns the median growth of a counter for each lock. */
async function growthPerLock(contender: Contender, read: () => number, bursts = COUNTED_BURSTS): Promise<number> {
  const growths: number[] = [];
  while (growths.length < bursts) {
    const before = read();
    const locks = Array.from({ length: LANES }, () => contender.pair(`orders/${(serial += 1)}`));
    await new Promise<void>((resolve) => replies.answerAll(resolve));
    growths.push((read() - before) / LANES);
    await Promise.all(locks);
  }
  return median(growths);
}

async function count(contender: Contender): Promise<Counts> {
  await contender.pair('first');
  // The masters that the quorum did not need may not have replied yet.
  await sleep(200);
  replies.takeOver();

  const usedHeap = (): number => getHeapStatistics().used_heap_size;
  await growthPerLock(contender, usedHeap, WARM_UP_BURSTS);
  // The heap comes first, because the hooks below undo optimizations.
  const heapBytes = await growthPerLock(contender, usedHeap);

  let [readings, promises] = [0, 0];
  // The clocks are frozen, or the counts would include work that is done once in so many milliseconds.
  for (const clock of [performance, Date]) {
    const nowMs = clock.now();
    clock.now = (): number => {
      readings += 1;
      return nowMs;
    };
  }
  promiseHooks.onInit(() => void (promises += 1));
  return {
    heapBytes,
    promises: await growthPerLock(contender, () => promises),
    clockReadings: await growthPerLock(contender, () => readings),
    sentBytes: await growthPerLock(contender, () => replies.sentBytes),
  };
}

void CONTENDERS[call](masters)
  .then(count)
  .then((counts) => process.send?.(counts, () => process.exit()));

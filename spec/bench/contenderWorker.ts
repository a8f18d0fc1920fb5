/** The process behind `ContenderProcess`. It sets up one library, and answers each message with one measurement. */
import type { ContenderSettings } from './ContenderProcess';
import { facade, redisSemaphore, redlockAlone } from './contenders';
import type { Endpoint } from './Endpoint';
import { type Contender, inFlight, LANES, sequential } from './measure';
import type { Library } from './messages';

const CONTENDERS: Readonly<Record<Library, (masters: readonly Endpoint[]) => Promise<Contender>>> = {
  'this library': facade,
  'redlock alone': redlockAlone,
  'redis-semaphore': redisSemaphore,
};

/** One pair at a time, it would take seconds until the JIT has optimized the code. */
const WARM_UP_PAIRS = 10_000;

const { name, masters } = JSON.parse(process.argv[2] ?? '') as ContenderSettings;

// A failure is left unhandled, so that it ends this process, and with it the benchmark.
void CONTENDERS[name](masters).then(async (contender) => {
  // The processes warm up at the same time, so each needs keys of its own.
  const pair = (key: string): Promise<void> => contender.pair(`${key}:${process.pid}`);
  await inFlight({ ...contender, pair }, WARM_UP_PAIRS, LANES);
  process.on('message', (pairs: number) => void sequential(contender, pairs).then((micros) => process.send?.(micros)));
  process.send?.('ready');
});
process.once('disconnect', () => process.exit());

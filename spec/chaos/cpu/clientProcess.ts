/** A process of `--cpu`. It reports that it is ready, makes one burst of calls when it is told to, and reports a tally. */
import { once } from 'node:events';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { KEY_SHAPES } from '../../support/keyShapes';
import type { Endpoint } from '../../support/MasterConnection';
import { Random } from '../../support/Random';
import type { Burst, ClientName } from './bursts';
import { type Call, openClient } from './clients';
import { BURST_LIMIT_MS, type Tally } from './verdict';

export interface ClientSettings {
  readonly name: ClientName;
  readonly masters: readonly Endpoint[];
  readonly burst: Burst;
}

const { name, masters, burst } = JSON.parse(process.argv[2] ?? '') as ClientSettings;

/** All clients draw the same keys, each under a prefix of its own. */
const random = new Random(1);

function keysOf(index: number): string[] {
  const keys = typeof burst.keys === 'number' ? [index % burst.keys] : KEY_SHAPES[burst.keys](index, random);
  return keys.map((key) => `${name}/${key}`);
}

async function work(): Promise<void> {
  // This must spin, because a thread that sleeps uses none of its quota.
  const endMs = performance.now() + burst.workMs;
  while (performance.now() < endMs);
  await (burst.holdMs > 0 ? sleep(burst.holdMs) : nextTurn());
}

async function makeCalls(call: Call): Promise<Tally> {
  const [startedMs, cpuAtStart] = [performance.now(), process.cpuUsage()];
  const errors: Record<string, number> = {};
  let served = 0;
  const countError = (error: NodeJS.ErrnoException): void => {
    const kind = error.code ?? error.name;
    errors[kind] = (errors[kind] ?? 0) + 1;
  };
  const calls = Array.from({ length: burst.calls }, (_, index) =>
    call(keysOf(index), work).then(() => (served += 1), countError),
  );
  await Promise.race([Promise.all(calls), sleep(BURST_LIMIT_MS)]);
  const { user, system } = process.cpuUsage(cpuAtStart);
  return { name, served, errors, tookMs: performance.now() - startedMs, cpuMs: (user + system) / 1000 };
}

// A failure is left unhandled, so that it ends this process, and with it the run.
void openClient(name, masters, burst).then(async (call) => {
  await call([`${name}/first`], nextTurn);
  process.send?.('ready');
  await once(process, 'message');
  process.send?.(await makeCalls(call));
});
process.once('disconnect', () => process.exit());

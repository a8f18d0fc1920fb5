/** Mocha root hooks that fail the run on leaked resources and leaked listeners. */

import type { Suite } from 'mocha';

/**
 * Readable names for the results of `process.getActiveResourcesInfo`. Only resources that keep a process alive are
 * listed.
 */
const KINDS: ReadonlyMap<string, string> = new Map([
  ['Timeout', 'timer'],
  ['TCPSocketWrap', 'socket'],
  ['TLSWrap', 'socket'],
  ['TCPServerWrap', 'listening socket'],
  ['PipeWrap', 'pipe or unix socket'],
  ['UDPWrap', 'udp socket'],
  ['ProcessWrap', 'child process'],
]);

// Node keeps listing a closed socket or a killed child for a few ticks. A cleared timer disappears at once, so timers
// get no grace period.
const GRACE_MS = 500;
const GRACE_TICKS = 100;
const SETTLING_TICKS = 5;

type Census = ReadonlyMap<string, number>;

let baseline: Census = new Map();
const warnings: Error[] = [];
const outside: string[] = [];

// Node parses these certificates whenever it starts, which can take 100 ms for each of the specs' many processes.
delete process.env['NODE_EXTRA_CA_CERTS'];

// Do not print the library's warnings. The specs provoke them on purpose, and they would bury the results.
for (const print of process.listeners('warning')) {
  process.off('warning', print);
  process.on('warning', (warning) => {
    if (warning.name !== 'RedisLockWarning') print(warning);
  });
}

process.on('warning', (warning) => {
  if (warning.name === 'MaxListenersExceededWarning') warnings.push(warning);
});

/**
 * The run fails when a top-level suite leaves a timer, a socket or a child process behind. The error names the suite.
 */
export const mochaHooks = {
  async beforeAll(this: Mocha.Context): Promise<void> {
    // The first access to these streams may open pipes, which would be blamed on the first suite that prints.
    void [process.stdin, process.stdout, process.stderr];
    for (const suite of this.test?.parent?.suites ?? []) {
      suite.afterAll('leaves nothing behind', async () => throwAny(await leftBehind(nameOf(suite))));
    }
    await waitTicks(SETTLING_TICKS);
    baseline = census();
  },

  // A test outside any suite has no `after` hook, so its leaks would be blamed on the first suite. They are reported at
  // the end, because an error in a root hook would abort the run.
  async afterEach(this: Mocha.Context): Promise<void> {
    if (this.currentTest?.parent?.root) outside.push(...(await leftBehind(`"${this.currentTest.title}"`)));
  },

  afterAll(): void {
    throwAny(outside);
  },
};

function throwAny(faults: readonly string[]): void {
  if (faults.length > 0) throw new Error(faults.join('\n'));
}

/** Describes the resources that have appeared since the previous check. */
async function leftBehind(name: string): Promise<readonly string[]> {
  await waitTicks(SETTLING_TICKS);
  const deadline = performance.now() + GRACE_MS;
  let leaked = excess();
  // Require both a number of ticks and a time, because a stalled process can use up the time without any ticks.
  for (let tick = 0; tick < GRACE_TICKS || performance.now() < deadline; tick++) {
    if (leaked.size === 0 || leaked.has('timer')) break;
    await waitTicks(1);
    leaked = excess();
  }
  // Do not blame later suites for the same leak.
  baseline = census();
  const faults = [...leaked].map(([kind, count]) => `${count} x ${kind}`);
  faults.push(...warnings.splice(0).map((warning) => String(warning.stack)));
  return faults.length > 0 ? [`${name} left behind: ${faults.join(', ')}`] : [];
}

function excess(): Census {
  const now = [...census()].map(([kind, count]) => [kind, count - (baseline.get(kind) ?? 0)] as const);
  return new Map(now.filter(([, count]) => count > 0));
}

function census(): Census {
  const counts = new Map<string, number>();
  for (const type of process.getActiveResourcesInfo()) {
    const kind = KINDS.get(type);
    if (kind) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  }
  return counts;
}

async function waitTicks(count: number): Promise<void> {
  for (let tick = 0; tick < count; tick++) await new Promise((resolve) => setImmediate(resolve));
}

function nameOf(suite: Suite): string {
  return suite.file ? `"${suite.title}" (${suite.file})` : `"${suite.title}"`;
}

/** Runs one program of `dropInPrograms.ts` on `redlock` or on the drop-in class, and records what it can observe. */
import type { Redis } from 'ioredis';
import Upstream, { type ExecutionStats, type Lock } from 'redlock';
import { sleep } from '../../../lib/runtime/sleep';
import { type Burst, type DropInCall, type DropInProgram, MOMENT_MS } from './dropInPrograms';
import { ROUND_TRIP_MS, World } from './World';

const USING_TTL_MS = 1.7 * MOMENT_MS;

export interface Observation {
  /** The index of the moment in which the call was made. */
  readonly moment: number;
  /** `events` stands for the classes of the `error` events until the next moment. */
  readonly subject: DropInCall['do'] | 'rival' | 'events';
  outcome: string;
}

export class DropInProgramRun {
  readonly #observations: Observation[] = [];
  readonly #events = new Set<string>();
  readonly #world: World;
  readonly #redlock: Upstream;
  /** The locks in the order of the calls that have returned them. */
  readonly #results: { lock?: Lock }[] = [];

  constructor(
    private readonly program: DropInProgram,
    Library: typeof Upstream,
  ) {
    const world = new World(program.masters);
    const settings = { retryCount: program.retryCount, retryDelay: 100, retryJitter: 0 };
    this.#world = world;
    this.#redlock = world.run(world.application, () =>
      warmUp(new Library(world.createClients().map(failSlowly), settings)),
    );
    this.#redlock.on('error', ({ name }: Error) => this.#events.add(name));
  }

  run(): readonly Observation[] {
    const world = this.#world;
    const rival = world.run(world.rival, () => warmUp(new Upstream(world.createClients(), { retryCount: 0 })));
    const compete = (): Promise<string> => rival.acquire(['a'], 1.5 * MOMENT_MS).then(() => 'fulfilled');
    for (const [index, moment] of [...this.program.moments, 'the rival tries' as const].entries()) {
      this.#events.clear();
      if (moment === 'the key is deleted') for (const { keyspace } of world.servers) keyspace.delete('a');
      if (moment === 'the rival tries') world.start(world.rival, () => this.#record(index, 'rival', compete()));
      if (typeof moment !== 'string') world.start(world.application, () => this.#runBurst(index, moment));
      world.advance(MOMENT_MS);
      this.#observations.push({ moment: index, subject: 'events', outcome: [...this.#events].sort().join() });
    }
    world.advance(3 * MOMENT_MS);
    return this.#observations;
  }

  async #runBurst(index: number, burst: Burst): Promise<void> {
    const locks = this.#results.flatMap(({ lock }) => lock ?? []).reverse();
    for (const [gapMs, call] of burst) {
      if (gapMs > 0) await sleep(gapMs);
      void this.#record(index, call.do, this.#call(call, locks));
    }
  }

  async #call(call: DropInCall, locks: readonly Lock[]): Promise<string> {
    if (call.do === 'quit') return this.#redlock.quit().then(() => 'fulfilled');
    if (call.do === 'acquire') return this.#keep(this.#redlock.acquire(call.keys, call.ms));
    if (call.do === 'using') {
      return this.#redlock.using(call.keys, USING_TTL_MS, async (signal) => {
        await sleep(call.ms);
        if (call.throws) throw new RangeError('An error of the routine');
        return `fulfilled, aborted: ${signal.aborted}`;
      });
    }
    const lock = (locks[call.age] ?? locks[0]) as Lock;
    if (call.do === 'extend') return this.#keep(lock.extend(call.ms));
    return `fulfilled, ${await describeVotes((await lock.release()).attempts)}`;
  }

  async #keep(call: Promise<Lock>): Promise<string> {
    const result: { lock?: Lock } = {};
    this.#results.push(result);
    result.lock = await call;
    return `fulfilled, ${await describeVotes(result.lock.attempts)}`;
  }

  async #record(moment: number, subject: Observation['subject'], call: Promise<string>): Promise<void> {
    const describeError = async (error: Error & Partial<Pick<Lock, 'attempts'>>): Promise<string> =>
      `${error.name} after ${error.attempts?.length ?? 0} attempts, ${await describeVotes(error.attempts ?? [])}`;
    const observation = { moment, subject, outcome: 'pending' };
    this.#observations.push(observation);
    observation.outcome = await call.catch(describeError);
  }
}

async function describeVotes(attempts: readonly Promise<ExecutionStats>[]): Promise<string> {
  const last = await attempts.at(-1);
  const against = [...(last?.votesAgainst.values() ?? [])].map(({ name }) => name);
  return `${last?.votesFor.size ?? 0} for, against: [${against.join()}]`;
}

/**
 * After `quit`, the `using` of `redlock` repeats its extension in a busy loop until the lock expires. Virtual time
 * would not advance in that loop, so each failure has to take some.
 */
function failSlowly(client: Redis): Redis {
  const send = client.evalsha.bind(client) as (...args: unknown[]) => Promise<unknown>;
  const delay = (error: Error): Promise<never> => sleep(ROUND_TRIP_MS).then(() => Promise.reject(error));
  return Object.assign(client, { evalsha: (...args: unknown[]) => send(...args).catch(delay) });
}

/** Connects, and lets the masters see every script, as they have in a running service. */
async function warmUp(redlock: Upstream): Promise<Upstream> {
  const lock = await redlock.acquire(['first lock'], 10_000);
  await (await lock.extend(10_000)).release();
  return redlock;
}

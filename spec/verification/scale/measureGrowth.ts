/**
 * A program that runs one of the `OPERATIONS` with two counts, and prints the work done and the objects left behind.
 *
 * The results do not depend on the speed of the machine. The master is `memory://`, the clock is a fake one that moves only when
 * the program is idle, and `Math.random` is seeded.
 */
import { useFakeTimers } from 'sinon';
import { oncePer, RedisLock, Redlock } from '../../../lib';
import { nextTick, TIMERS } from '../../support/fakeTimers';
import { type Application, OPERATIONS, OPTIONS } from './operations';
import { inspector, startCountingWork, takeWork, type Work } from './workCounter';

export interface Cost {
  readonly work: Work;
  /** How many more objects and entries of collections are reachable afterwards. */
  readonly retained: number;
}

const clock = useFakeTimers({ now: Date.now(), toFake: [...TIMERS, 'Date', 'performance'] });

/** Collects the garbage, and counts what is left. */
async function countObjects(): Promise<number> {
  const objectGroup = 'census';
  const { result } = await inspector.post('Runtime.evaluate', { expression: 'Object.prototype', objectGroup });
  const prototypeObjectId = result.objectId ?? '';
  // The types of Node.js lack this `objectGroup`. Without it, the inspector would keep every object that it has found.
  const query = { prototypeObjectId, objectGroup };
  const { objects } = await inspector.post('Runtime.queryObjects', query);
  const total = await inspector.post('Runtime.callFunctionOn', {
    objectId: objects.objectId ?? '',
    functionDeclaration: `function () {
      const size = (object) => { try { return object instanceof Map || object instanceof Set ? object.size : 0; } catch { return 0; } };
      return this.reduce((sum, object) => sum + 1 + (Array.isArray(object) ? object.length : size(object)), 0);
    }`,
  });
  await inspector.post('Runtime.releaseObjectGroup', { objectGroup });
  return total.result.value as number;
}

/** Node keeps a signal's listeners and dependent signals in collections without `Object.prototype`, which the census misses. */
function countEntries(signal: AbortSignal): number {
  const fields = Object.getOwnPropertySymbols(signal).map(
    (key) => Reflect.get(signal, key) as { size?: number } | null,
  );
  return fields.reduce((sum, field) => sum + (field?.size ?? 0), 0);
}

/** Moves the clock from one timer to the next until the promise has settled. */
async function finish<T>(promise: Promise<T>): Promise<T> {
  const progress = { hasSettled: false };
  const onSettled = (): boolean => (progress.hasSettled = true);
  promise.then(onSettled, onSettled);
  for (await nextTick(); !progress.hasSettled; await nextTick()) {
    // The in-memory master sometimes delays its replies by a message to itself. No time may pass meanwhile.
    if (!process.getActiveResourcesInfo().includes('MessagePort')) clock.next();
  }
  return await promise;
}

async function startApplication(): Promise<Application> {
  const lock = new RedisLock('memory://growth', OPTIONS);
  const held = await lock.mutex('held').acquire({ autoRenew: true });
  const alsoHeld = await lock.mutex('also held').acquire({ autoRenew: true, within: held });
  // The drop-in class takes this for a client of `ioredis-mock`, and locks in memory.
  const client = { data: {}, expires: {}, options: {}, duplicate: (): object => client };
  const redlock = new Redlock([client], { options: { logger: OPTIONS.logger } });
  return { lock, redlock, signal: new AbortController().signal, held, alsoHeld };
}

/**
 * Drops what is rightly kept for a while. An instance remembers its recent releases and run markers for a failover, until
 * later ones follow.
 */
async function settle({ lock, redlock }: Application): Promise<void> {
  for (let generation = 0; generation < 2; generation += 1) {
    await new Promise((resolve) => setTimeout(resolve, 6_000));
    await lock.mutex('other').withLock(() => {});
    await oncePer(lock.mutex('other'), 1_000, () => {});
    await (await redlock.acquire(['other'], 1_000)).release();
  }
  // The in-memory master deletes an expired run marker only when it reads the key.
  await lock.list();
}

async function main(name: string, counts: readonly number[]): Promise<void> {
  let seed = 1;
  Math.random = () => (seed = (seed * 48_271) % 2_147_483_647) / 2_147_483_647;
  await startCountingWork();
  const application = await finish(startApplication());
  const costs: Cost[] = [];
  let objectsBefore = 0;
  // The first run pays for what happens only once, such as opening and subscribing.
  for (const count of [counts[0] ?? 0, ...counts]) {
    await takeWork();
    await finish((OPERATIONS[name] as (typeof OPERATIONS)[string])(count, application));
    const work = await takeWork();
    await finish(settle(application));
    const objects = (await countObjects()) + countEntries(application.signal);
    costs.push({ work, retained: objects - objectsBefore });
    objectsBefore = objects;
  }
  process.stdout.write(JSON.stringify(costs.slice(1)), () => process.exit());
}

void main(process.argv[2] ?? '', process.argv.slice(3).map(Number));

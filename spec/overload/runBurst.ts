/** Draws a burst of calls from a seed, and runs it in virtual time, in a process that pays for each script with time. */

import net from 'node:net';
import { Redis } from 'ioredis';
import sinon from 'sinon';
import { RedisLock, Redlock } from '../../lib';
import { Machine } from '../simulation/environment/Machine';
import { SimulatedProcess } from '../simulation/environment/SimulatedProcess';
import { KEY_SHAPES } from '../support/keyShapes';
import { Random } from '../support/Random';
import { Fleet } from './Fleet';
import { forEachScript } from '../support/scriptCalls';

/** What a round costs a process that has about half of a core. */
const ROUND_MS = 1;
const LIMIT_MS = 60_000;

export interface Burst {
  readonly api: 'a timeout' | 'the default wait' | 'the drop-in class';
  readonly shape: keyof typeof KEY_SHAPES;
  readonly notify: boolean;
  readonly seed: number;
  readonly calls: number;
  /** How much the retry delays of drop-in calls differ. Calls on either side of a power of two share no line. */
  readonly delaySpreadMs?: number;
}

export interface BurstResult {
  readonly served: number;
  /** On each master. */
  readonly scripts: number;
}

type Call = (keys: string[]) => Promise<void>;

export function runBurst(burst: Burst): BurstResult {
  const random = new Random(burst.seed, burst.api, burst.shape);
  const masterCount = random.pick([1, 1, 3]);
  const fleet = new Fleet(burst.seed, masterCount, 100_000);
  const { environment } = fleet;
  const host = new SimulatedProcess(environment, new Machine(environment, 'host'), 'host');
  const counts = { served: 0, ended: 0, scripts: 0 };
  let debtMs = 0;
  watchScripts((count) => {
    counts.scripts += count / masterCount;
    // The process pays after the turn of its event loop, so that it can fall behind as a real one does.
    if (debtMs === 0) environment.schedule(environment.nowMs + 0.001, payDebt);
    debtMs += (count * ROUND_MS) / masterCount;
  });
  function payDebt(): void {
    host.stall(debtMs);
    debtMs = 0;
  }
  const readTiming = (): object => ({ idleTime: performance.now() - host.stalledMs });
  Object.defineProperty(performance, 'nodeTiming', { get: readTiming, configurable: true });

  let call: Call;
  function runAll(lists: readonly string[][]): void {
    Object.assign(counts, { served: 0, ended: 0, scripts: 0 });
    environment.runIn(host, () => {
      call ??= connect(burst, fleet, random);
      for (const keys of lists)
        void call(keys)
          .then(
            () => (counts.served += 1),
            () => {},
          )
          .finally(() => (counts.ended += 1));
    });
    while (counts.ended < lists.length && environment.nowMs < LIMIT_MS) fleet.advance(50);
  }
  runAll([['first']]);
  runAll(Array.from({ length: burst.calls }, (_, index) => KEY_SHAPES[burst.shape](index, random)));
  sinon.restore();
  return counts;
}

function watchScripts(onScripts: (count: number) => void): void {
  const open = net.connect;
  sinon.replace(net, 'connect', ((options: net.NetConnectOpts) => {
    const socket = open(options);
    const write = socket.write.bind(socket);
    socket.write = (data: string): boolean => {
      forEachScript(String(data), onScripts);
      return write(data);
    };
    return socket;
  }) as typeof net.connect);
}

/** The drop-in class takes its retry settings with each call, so they differ between the calls too. */
function connect({ api, notify, delaySpreadMs = 100 }: Burst, { servers }: Fleet, random: Random): Call {
  const connections = servers.map(({ name }) => ({ host: name, port: 6379 }));
  const [delayMs, jitterMs] = [random.integer(100, 300), random.integer(30, 100)];
  const work = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 2));
  if (api === 'the drop-in class') {
    const clients = connections.map((each) => new Redis({ ...each, lazyConnect: true }));
    const redlock = new Redlock(clients, { retryJitter: jitterMs, options: { notify } });
    const drawSettings = (): object => ({
      retryCount: random.integer(40, 80),
      retryDelay: delayMs + random.integer(0, delaySpreadMs),
    });
    return (keys) => redlock.using(keys, 30_000, drawSettings(), work);
  }
  const lock = new RedisLock({ connections, options: { notify, retry_timeout: delayMs, retry_jitter: jitterMs } });
  return (keys) => lock.mutex(keys, api === 'a timeout' ? { timeout: 20_000 } : {}).withLock(work);
}

/** Plans the data losses of a chaos schedule, spaced so that they stay within the library's assumptions. */
import { minorityOf, type Scenario, type Step } from './Action';
import { Random } from '../support/Random';

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A period in which no other fault may be scheduled on a master. */
export interface Reservation extends Span {
  readonly master: number;
}

/** The planned data losses, and the constraints that they put on the rest of the schedule. */
export interface Losses {
  readonly steps: readonly Step[];
  readonly reservations: readonly Reservation[];
  /**
   * No worker may start in these periods. A new worker would mistake the empty masters for a new installation if it saw
   * them before a running worker had recorded the loss.
   */
  readonly withoutNewWorkers: readonly Span[];
}

/** The time allowed for the workers to reconnect to a restarted master. */
const RECONNECTION_MS = 1500;
/** The time allowed for that master to recover. */
const RECOVERY_MS = 2500;
const FIRST_MS = 1200;
/** The maximum time for which other masters hang before a loss. */
const LEAD_MS = 900;
/** The share of losses that affect a quorum. */
const QUORUM_LOSS_SHARE = 0.2;
/** The time allowed for a new worker to connect to all masters. */
const OPENING_MS = 3000;

/**
 * Each loss starts after the masters of the previous one can vote again. Most losses affect a minority. Some affect a
 * quorum, which can vote again after the restart guard.
 */
export function planLosses(scenario: Scenario): Losses {
  const { seed, masters, durationMs } = scenario;
  const random = new Random(seed, 'losses');
  const losses: Losses[] = [];
  if (minorityOf(masters) > 0) {
    for (let atMs = FIRST_MS + random.integer(0, 1000); ;) {
      const loss = random.chance(QUORUM_LOSS_SHARE)
        ? loseQuorum(scenario, random, atMs)
        : loseMinority(scenario, random, atMs);
      const endMs = Math.max(...loss.reservations.map(({ toMs }) => toMs));
      if (endMs > durationMs) break;
      losses.push(loss);
      atMs = endMs + LEAD_MS + random.integer(0, 1000);
    }
  }
  return {
    steps: losses.flatMap(({ steps }) => steps),
    reservations: losses.flatMap(({ reservations }) => reservations),
    withoutNewWorkers: losses.flatMap(({ withoutNewWorkers }) => withoutNewWorkers),
  };
}

/**
 * Plans the dangerous case: other masters hang while locks are acquired without them, and resume at the time of the
 * loss. Together with the masters that lost their data, they would form a quorum that has none of those locks.
 */
function loseMinority({ masters }: Scenario, random: Random, atMs: number): Losses {
  const minority = minorityOf(masters);
  const everyMaster = Array.from({ length: masters }, (_, master) => master);
  const fromMs = Math.max(0, atMs - random.integer(400, LEAD_MS));
  const withoutData = random.sample(everyMaster, random.integer(1, minority));
  const survivors = everyMaster.filter((master) => !withoutData.includes(master));
  const hanging = random.chance(0.75) ? random.sample(survivors, minority) : [];
  const steps: Step[] = [];
  let backMs = atMs;
  for (const master of withoutData) {
    const lossMs = atMs + random.integer(0, 150);
    const emptyMs = lossMs + random.integer(50, 500);
    if (random.chance(0.5)) {
      steps.push(step(lossMs, master, 'kill'), step(emptyMs, master, 'start-empty'));
      backMs = Math.max(backMs, emptyMs);
    } else {
      steps.push(step(lossMs, master, 'flush'));
      backMs = Math.max(backMs, lossMs);
    }
  }
  for (const master of hanging) {
    steps.push(step(fromMs, master, 'pause'), step(atMs + random.integer(0, 300), master, 'resume'));
  }
  const toMs = backMs + RECONNECTION_MS + RECOVERY_MS;
  const reservations = [...withoutData, ...hanging].map((master) => ({ master, fromMs, toMs }));
  return { steps, reservations, withoutNewWorkers: [] };
}

/** If a quorum loses its data, too few masters remain to copy from, so the masters wait out the restart guard. */
function loseQuorum({ masters, guardMs }: Scenario, random: Random, atMs: number): Losses {
  const everyMaster = Array.from({ length: masters }, (_, master) => master);
  const withoutData = random.sample(everyMaster, masters - minorityOf(masters));
  const act = random.pick(['flush', 'restart-empty'] as const);
  const toMs = atMs + RECONNECTION_MS + guardMs + RECOVERY_MS;
  return {
    steps: [{ atMs, action: { on: 'masters', masters: withoutData, act } }],
    reservations: everyMaster.map((master) => ({ master, fromMs: atMs - RECONNECTION_MS, toMs })),
    withoutNewWorkers: [{ fromMs: atMs - OPENING_MS, toMs: atMs + RECONNECTION_MS }],
  };
}

function step(atMs: number, master: number, act: 'pause' | 'resume' | 'kill' | 'start-empty' | 'flush'): Step {
  return { atMs, action: { on: 'master', master, act } };
}

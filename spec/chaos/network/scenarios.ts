/** The scenarios of `npm run chaos:network`. Each is a list of faults, which are measured separately. */
import { client, cutOff, master, packetLoss } from './rules';

/** One step of a fault. The next step starts after `forMs`. */
export type Step =
  /** Drops the packets that match the rules. Neither end of a connection is notified. */
  | { readonly act: 'drop'; readonly rules: readonly string[]; readonly forMs: number }
  /** Kills the masters, and starts them again without their data. */
  | { readonly act: 'restart-empty'; readonly masters: readonly number[]; readonly forMs: number }
  /** Suspends a client's process. */
  | { readonly act: 'pause'; readonly client: number; readonly forMs: number }
  /** Leaves the hosts and the network alone. A fault ends with this step, so that its aftermath is measured too. */
  | { readonly act: 'wait'; readonly forMs: number };

export interface Fault {
  readonly title: string;
  readonly steps: readonly Step[];
  /** The client that the fault cuts off or suspends. Its gaps and lost leases are inevitable, and are not counted. */
  readonly disabledClient?: number;
  /** Whether a quorum stays reachable without packet loss. This library must then lose no lease. */
  readonly keepsQuorum: boolean;
}

export interface Scenario {
  readonly summary: string;
  readonly masters: number;
  /** The round-trip time to the masters. Without it, the network adds no delay. */
  readonly roundTripMs?: number;
  readonly faults: readonly Fault[];
}

const drop = (rules: readonly string[], seconds: number): Step => ({ act: 'drop', rules, forMs: seconds * 1000 });
const wait = (seconds: number): Step => ({ act: 'wait', forMs: seconds * 1000 });
const restartEmpty = (...masters: number[]): Step => ({ act: 'restart-empty', masters, forMs: 1000 });

function lossOf(percent: number, seconds: number): Fault {
  const steps = [drop(packetLoss(percent), seconds), wait(10)];
  return { title: `${percent}% packet loss for ${seconds} s`, steps, keepsQuorum: false };
}

/** Each cut outlasts the TTL, so the first master returns without the locks, and is needed 1.5 s later. */
function cutInTurn(first: number, second: number): Fault {
  return {
    title: `Master ${first} is cut off for 12 s, and 1.5 s later master ${second}`,
    steps: [drop(cutOff(master(first)), 12), wait(1.5), drop(cutOff(master(second)), 12), wait(8)],
    keepsQuorum: true,
  };
}

/** Every run starts with this, to show the gaps that the workload's own pauses cause. */
export const NO_FAULT: Fault = { title: 'No fault', steps: [wait(8)], keepsQuorum: true };

export const SCENARIOS = {
  'one-cut': {
    summary: 'one of three masters is cut off',
    masters: 3,
    faults: [
      { title: 'One master is cut off for 30 s', steps: [drop(cutOff(master(0)), 30), wait(8)], keepsQuorum: true },
    ],
  },
  'one-by-one': {
    summary: 'three masters are cut off one after another',
    masters: 3,
    faults: [cutInTurn(0, 1), cutInTurn(1, 2), cutInTurn(2, 0)],
  },
  'two-cut': {
    summary: 'two of three masters are cut off, so there is no quorum',
    masters: 3,
    faults: [
      {
        title: 'Two masters are cut off for 30 s',
        steps: [drop(cutOff(master(0), master(1)), 30), wait(30)],
        keepsQuorum: false,
      },
    ],
  },
  'client-cut': {
    summary: 'a client and one of three masters are cut off from the rest',
    masters: 3,
    faults: [
      {
        title: 'A client and a master are cut off for 30 s',
        steps: [drop(cutOff(client(0), master(0)), 30), wait(12)],
        disabledClient: 0,
        keepsQuorum: true,
      },
    ],
  },
  'client-paused': {
    summary: 'a client is suspended for longer than the TTL',
    masters: 3,
    faults: [
      {
        title: 'A client is suspended for 15 s',
        steps: [{ act: 'pause', client: 0, forMs: 15_000 }, wait(8)],
        disabledClient: 0,
        keepsQuorum: true,
      },
    ],
  },
  'heavy-loss': {
    summary: 'three masters, with 15% and 20% packet loss',
    masters: 3,
    faults: [lossOf(15, 60), lossOf(20, 60)],
  },
  'distant-loss': {
    summary: 'a single master that is 30 ms away, with 2%, 5% and 10% packet loss',
    masters: 1,
    roundTripMs: 30,
    faults: [lossOf(2, 40), lossOf(5, 40), lossOf(10, 40)],
  },
  'each-empty': {
    summary: 'three masters restart without their data, one after another',
    masters: 3,
    faults: [
      {
        title: 'Each master restarts empty, 5 s apart',
        steps: [restartEmpty(0), wait(5), restartEmpty(1), wait(5), restartEmpty(2), wait(13)],
        keepsQuorum: true,
      },
    ],
  },
  'two-empty': {
    summary: 'two of three masters restart without their data at the same time',
    masters: 3,
    faults: [{ title: 'Two masters restart empty at once', steps: [restartEmpty(0, 1), wait(70)], keepsQuorum: false }],
  },
} as const satisfies Readonly<Record<string, Scenario>>;

export type ScenarioName = keyof typeof SCENARIOS;

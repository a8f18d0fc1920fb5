/** Deliberate faults in the grace period of a single master. */
import { RunMarkers } from '../../lib/lease/RunMarkers';
import { Master } from '../../lib/master/Master';
import type { DeliberateFault } from './deliberateFaults';
import { acquire, later, oncePer, replace } from './faultTools';
import { patchLua } from './patchLua';
import { type Ending, PROGRAM_MS } from './schedule/freedLocks';
import type { Step } from './schedule/Schedule';

const ONE_MASTER = { masters: 1, settings: { clients: 2, doHoldersReturn: true } };
const RESTART: Step = { afterMs: 500, kind: 'restart', master: 0, ms: 1, data: 'lost' };
const FAILOVER: Step = { afterMs: 0, kind: 'replace-server', master: 0, isPromoted: true, lagMs: 300, ms: 0 };

/** The holder is late, so the other client is the first to reach the new server. */
const lateHolderAndRival = (afterMs: number): readonly Step[] => [
  { afterMs, kind: 'stall', client: 0, ms: 400 },
  acquire(1, { timeoutMs: 3000 }),
];

const freeLocksAndRestart = (ending: Ending): readonly Step[] => [
  { afterMs: 0, kind: 'free-locks', client: 0, to: 1, endings: Array<Ending>(8).fill(ending), spreadMs: 1000 },
  later(17_000, RESTART),
  { afterMs: PROGRAM_MS, kind: 'end-faults', master: 0 },
];

export const GRACE_FAULTS: readonly DeliberateFault[] = [
  {
    name: 'no lock is written back in a grace period',
    leadsTo: ['false loss', 'two holders'],
    ...ONE_MASTER,
    steps: [acquire(0), RESTART],
    rewrite: patchLua('writeBack.lua', 'if graceLeftMs() == 0 then return 0 end', 'do return 0 end'),
  },
  {
    name: 'an acquire does not wait for the grace period',
    leadsTo: ['two holders'],
    ...ONE_MASTER,
    steps: [acquire(0), RESTART, ...lateHolderAndRival(0)],
    inject: () => {
      const original = Object.getOwnPropertyDescriptor(Master.prototype, 'whyNoGrants') ?? {};
      Object.defineProperty(Master.prototype, 'whyNoGrants', { get: () => null });
      return () => void Object.defineProperty(Master.prototype, 'whyNoGrants', original);
    },
  },
  {
    name: 'a promoted master that is not young gets no grace period',
    leadsTo: ['two holders', 'false loss'],
    ...ONE_MASTER,
    steps: [later(60_000, FAILOVER), later(100, acquire(0)), ...lateHolderAndRival(190)],
    rewrite: patchLua('startGrace.lua', '(isYoung or isPromoted)', 'isYoung'),
  },
  {
    name: 'run markers are not written back',
    leadsTo: ['repeated job'],
    ...ONE_MASTER,
    steps: [oncePer(0), RESTART, later(3000, oncePer(1))],
    inject: () => replace(RunMarkers.prototype, 'add', () => {}),
  },
  {
    name: 'a release by value passes for a deletion',
    leadsTo: ['false deletion'],
    ...ONE_MASTER,
    steps: freeLocksAndRestart('extend by value and release'),
    rewrite: patchLua('checkLocks.lua', "if isRevoked(key, token) then return 'revoked' end", ''),
  },
  {
    name: 'the expiry after a shortening by value passes for a deletion',
    leadsTo: ['false deletion'],
    ...ONE_MASTER,
    steps: freeLocksAndRestart('shorten by value'),
    rewrite: patchLua('extend.lua', "isForeign == '1'", 'false'),
  },
];

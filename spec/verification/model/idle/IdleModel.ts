/**
 * A model of idle masters: short jobs use three masters, with pauses in which their membership expires. A job that
 * finds no active entry may make the masters founders, without a copy and without a quarantine.
 *
 * Each bootstrap, copy and acquire is one step here. The crash vector model covers their interleavings.
 */
import { TWO_HOLDERS } from '../locks/LockModel';
import type { Emit, Model } from '../Model';
import type { IdleFault, IdleRule, IdleScenario } from './IdleScenario';

interface Master {
  /** The membership's entry. A lapsed entry was admitted in an earlier incarnation. */
  readonly entry: 'none' | 'pending' | 'admitted' | 'lapsed';
  /** Whether the server has been up for a restart guard. */
  readonly isLongUp: boolean;
  /** Whether the server has restarted from an append-only file in which every heartbeat had expired. */
  readonly hasRestartedIdle: boolean;
  /** Whether the guard record shows that the master has lost nothing for a restart guard. */
  readonly hasOutlivedGuard: boolean;
  /** Whether the master is admitted, or still was when its entry expired. */
  readonly wasAdmitted: boolean;
  readonly hasKey: boolean;
}

export interface IdleState {
  readonly masters: readonly Master[];
  /** How many grants of the key are in force. */
  readonly grants: number;
  /** The faults that have occurred. */
  readonly faults: readonly IdleFault[];
}

/** Both a quorum and a blocking set of three masters. */
const MAJORITY = 2;
const ALL = [0, 1, 2];
const PAIRS = ALL.map((missing) => ALL.filter((m) => m !== missing));

/** A master in a new incarnation, with the data of the idle time. */
const RESET = {
  entry: 'none',
  hasRestartedIdle: false,
  hasOutlivedGuard: false,
  wasAdmitted: false,
  hasKey: false,
} as const;

export class IdleModel implements Model<IdleState> {
  readonly initial: IdleState;

  constructor(
    private readonly scenario: IdleScenario,
    private readonly disabledRules: readonly IdleRule[],
  ) {
    const isUntouched = !scenario.isPatched;
    const master = { ...RESET, isLongUp: true, hasOutlivedGuard: isUntouched, wasAdmitted: isUntouched };
    this.initial = { masters: ALL.map(() => master), grants: 0, faults: [] };
  }

  forEachStep(state: IdleState, emit: Emit<IdleState>): void {
    const { hasPartitions, faults, maxFaults } = this.scenario;
    for (const reached of hasPartitions ? [ALL, ...PAIRS] : [ALL]) this.#addBootstrap(state, reached, emit);
    for (const m of hasPartitions ? ALL : []) {
      if (masterOf(state, m).entry !== 'none') continue;
      emit(`a job reaches only ${namesOf([m])}, and waits`, change(state, [m], { entry: 'pending' }));
    }
    for (const pair of PAIRS) addCopyAndGrant(state, pair, emit);
    emit('ALL JOBS END, AND A GUARD PERIOD PASSES', this.#afterIdleTime(state));
    if (state.faults.length === maxFaults) return;
    for (const fault of faults) if (!state.faults.includes(fault)) this.#addFault(state, fault, emit);
  }

  findViolation({ grants }: IdleState): string | null {
    return grants > 1 ? TWO_HOLDERS : null;
  }

  keyOf(state: IdleState): string {
    return JSON.stringify(state);
  }

  describe({ masters }: IdleState): string {
    return masters.map(({ entry, hasKey }, m) => `${namesOf([m])}:${entry}${hasKey ? '*' : ''}`).join(' ');
  }

  #addBootstrap(state: IdleState, reached: readonly number[], emit: Emit<IdleState>): void {
    const masters = reached.map((m) => masterOf(state, m));
    if (masters.some(({ entry }) => entry === 'admitted' || entry === 'lapsed')) return;
    const old = reached.filter((m) => masterOf(state, m).hasOutlivedGuard);
    const founders = this.#areIdle(masters) ? reached.filter((m) => this.#hasKeptHeartbeats(masterOf(state, m))) : old;
    if (founders.length < MAJORITY) return;
    const next = change(change(state, reached, { entry: 'pending' }), founders, {
      entry: 'admitted',
      wasAdmitted: true,
    });
    emit(`a job reaches ${namesOf(reached)}, and admits ${namesOf(founders)}`, next);
  }

  /** Whether the masters may become founders although their guard records do not vouch for them. */
  #areIdle(masters: readonly Master[]): boolean {
    const obstacles: Partial<Record<IdleRule, boolean>> = {
      'all-respond': masters.length < ALL.length,
      'majority-long-up': masters.filter((master) => master.isLongUp || master.hasRestartedIdle).length < MAJORITY,
      'prefer-copy': masters.filter(({ hasOutlivedGuard }) => hasOutlivedGuard).length >= MAJORITY,
      'respect-quarantine': masters.some(({ entry, hasRestartedIdle }) => entry === 'pending' && !hasRestartedIdle),
      'separate-servers': new Set(this.scenario.servers).size < ALL.length,
    };
    return Object.entries(obstacles).every(([rule, applies]) => !applies || this.#isDisabled(rule as IdleRule));
  }

  #hasKeptHeartbeats({ isLongUp, hasRestartedIdle }: Master): boolean {
    return isLongUp || hasRestartedIdle || this.#isDisabled('majority-long-up');
  }

  #isDisabled(rule: IdleRule): boolean {
    return this.disabledRules.includes(rule);
  }

  #afterIdleTime(state: IdleState): IdleState {
    const { isRunMarker } = this.scenario;
    const masters = state.masters.map(({ wasAdmitted, hasKey }): Master => {
      return { ...RESET, isLongUp: true, hasOutlivedGuard: wasAdmitted, wasAdmitted, hasKey: hasKey && isRunMarker };
    });
    return { ...state, masters, grants: isRunMarker ? state.grants : 0 };
  }

  #addFault(before: IdleState, fault: IdleFault, emit: Emit<IdleState>): void {
    const state = { ...before, faults: [...before.faults, fault] };
    if (fault === 'flush') return emit('ALL ARE FLUSHED', change(state, ALL, { ...RESET, entry: 'pending' }));
    const { servers } = this.scenario;
    const affectsAll = fault === 'power failure' || fault === 'stop' || fault === 'lost log tail';
    const groups = affectsAll ? [ALL] : [...new Set(servers)].map((server) => ALL.filter((m) => servers[m] === server));
    for (const affected of groups) {
      const masters = state.masters.map((master, m) => (affected.includes(m) ? this.#after(fault, master) : master));
      emit(`${fault.toUpperCase()} of ${namesOf(affected)}`, { ...state, masters });
    }
  }

  #after(fault: IdleFault, { entry, hasKey }: Master): Master {
    if (fault === 'failover') return { ...RESET, isLongUp: true };
    if (fault === 'restart' || fault === 'stop') {
      const hasRestartedIdle = entry === 'none' || this.#isDisabled('expired-heartbeats');
      return { ...RESET, isLongUp: false, hasRestartedIdle, entry: entry === 'admitted' ? 'lapsed' : entry, hasKey };
    }
    return {
      ...RESET,
      isLongUp: false,
      hasRestartedIdle: fault === 'lost log tail' || this.#isDisabled('replayed-log'),
    };
  }
}

/** Two admitted masters can grant the key, and can be the sources of a copy to the third. */
function addCopyAndGrant(state: IdleState, pair: readonly number[], emit: Emit<IdleState>): void {
  const masters = pair.map((m) => masterOf(state, m));
  if (masters.some(({ entry }) => entry !== 'admitted')) return;
  const hasKey = masters.some((master) => master.hasKey);
  if (!hasKey)
    emit(`${namesOf(pair)} GRANT THE KEY`, { ...change(state, pair, { hasKey: true }), grants: state.grants + 1 });
  const third = ALL.filter((m) => !pair.includes(m) && masterOf(state, m).entry !== 'admitted');
  const next = change(state, third, { entry: 'admitted', wasAdmitted: true, ...(hasKey && { hasKey }) });
  if (third.length > 0) emit(`${namesOf(third)} is admitted after a copy`, next);
}

function change(state: IdleState, affected: readonly number[], fields: Partial<Master>): IdleState {
  return {
    ...state,
    masters: state.masters.map((master, m) => (affected.includes(m) ? { ...master, ...fields } : master)),
  };
}

const masterOf = ({ masters }: IdleState, m: number): Master => masters[m] as Master;
const namesOf = (masters: readonly number[]): string => masters.map((m) => String.fromCharCode(65 + m)).join('');

import type { ReleaseOutcome } from '../../../lib';
import { MAX_PERMITS_WITHOUT_HINTS } from '../../../lib/protocol/constants';
import { type Client, type ClientObserver, type ExtensionObserver, type HeldLease, NODE_TIMEOUT_MS } from '../Client';
import type { Environment } from '../environment/Environment';
import type { Network } from '../network/Network';
import type { Regions } from '../schedule/Schedule';
import type { Servers } from '../server/Servers';
import { CallChecker } from './CallChecker';
import { Conditions } from './Conditions';
import { DeletionChecker } from './DeletionChecker';
import { ExclusiveWorkChecker } from './ExclusiveWorkChecker';
import { FailoverExemption } from './exemptions';
import { ForeignDataChecker } from './ForeignDataChecker';
import { LeaseChecker } from './LeaseChecker';
import { PeriodChecker } from './PeriodChecker';
import { ProgressChecker } from './ProgressChecker';
import { QueueChecker } from './QueueChecker';
import { RemainingLockChecker } from './RemainingLockChecker';
import { RenewalChecker } from './RenewalChecker';
import { SkipChecker } from './SkipChecker';
import { TurnChecker } from './TurnChecker';
import { Violations } from './Violations';

/**
 * Forwards each event and each call result to the individual checkers. The checkers read the simulated masters
 * directly, so they do not depend on what the library reports. `ViolationKind` lists what they can find.
 */
export class Checker implements ClientObserver {
  readonly conditions: Conditions;
  readonly violations: Violations;
  readonly remainingLocks: RemainingLockChecker;
  readonly foreignData: ForeignDataChecker;
  readonly deletions: DeletionChecker;
  readonly exclusiveWork: ExclusiveWorkChecker;
  readonly periods: PeriodChecker;
  readonly skips: SkipChecker;
  readonly progress: ProgressChecker;
  /** Whether a lock was granted by a quorum that needed longer than `node_timeout` for every reply. */
  hasSeenSlowGrant = false;
  /** Whether all permits have been held at once, in a semaphore so large that the masters keep hints for it. */
  hasFilledLargeSemaphore = false;
  readonly #leases: LeaseChecker;
  readonly #calls: CallChecker;
  readonly #failovers = new FailoverExemption();
  #queues: QueueChecker | null = null;
  #turns: TurnChecker | null = null;

  constructor(
    private readonly environment: Environment,
    servers: Servers,
    network: Network,
    private readonly clients: readonly Client[],
    doHoldersReturn: boolean,
  ) {
    const conditions = (this.conditions = new Conditions(doHoldersReturn));
    const violations = (this.violations = new Violations(environment));
    const renewals = new RenewalChecker(environment, network, conditions, violations);
    this.#leases = new LeaseChecker(environment, conditions, violations, renewals, this.#failovers);
    this.#calls = new CallChecker(environment, clients, conditions, violations);
    this.exclusiveWork = new ExclusiveWorkChecker(environment, conditions, violations);
    this.periods = new PeriodChecker(environment, conditions, violations);
    this.skips = new SkipChecker(environment, network, conditions, violations);
    this.progress = new ProgressChecker(environment, network, conditions, violations);
    this.deletions = new DeletionChecker(conditions, violations);
    this.foreignData = new ForeignDataChecker(violations);
    this.remainingLocks = new RemainingLockChecker(environment, servers, clients, conditions, violations);
  }

  checkQueues(network: Network): void {
    this.#queues = new QueueChecker(this.environment, network, this.clients, this.violations);
  }

  checkTurns(regions: Regions): void {
    this.#turns = new TurnChecker(this.environment, this.clients, this.violations, regions);
  }

  /** @param isInProcess whether the event ran in a client's process, and so has changed nothing on the masters */
  afterEvent(isInProcess: boolean): void {
    this.#queues?.afterEvent();
    this.#turns?.afterEvent();
    this.#leases.afterEvent();
    this.#calls.afterEvent();
    this.skips.afterEvent();
    if (isInProcess) return;
    this.progress.afterEvent();
    for (const { masters } of this.clients) this.#failovers.observe(masters);
  }

  onUnhandledError(error: unknown): void {
    this.violations.add('unhandled error', String((error as Error).stack ?? error));
  }

  onGranted(held: HeldLease): void {
    const { voters, quorum } = held.client.masters;
    const prompt = voters.filter(({ server }) => server.slowness.delayMs <= NODE_TIMEOUT_MS);
    this.hasSeenSlowGrant ||= prompt.length < quorum && held.client.replyTimeoutMs > NODE_TIMEOUT_MS;
    this.#queues?.onGranted(held);
    this.#leases.onGranted(held);
    this.hasFilledLargeSemaphore ||= this.#isLastPermitOfLargeSemaphore(held);
  }

  #isLastPermitOfLargeSemaphore(granted: HeldLease): boolean {
    const { lockKind } = granted;
    if (typeof lockKind !== 'number' || lockKind <= MAX_PERMITS_WITHOUT_HINTS) return false;
    const others = this.clients.flatMap(({ leases }) => leases).filter((held) => held !== granted);
    const valid = others.filter(({ client, lease }) => this.environment.readIn(client.process, () => lease.isValid()));
    return valid.length === lockKind - 1;
  }

  onReleased(held: HeldLease, outcome: ReleaseOutcome, wasValid: boolean, calledMs: number): void {
    this.#leases.onReleased(held, outcome, wasValid, calledMs);
  }

  onRetained(held: HeldLease, calledMs: number, keepMs: number): void {
    this.#leases.onRetained(held, calledMs, keepMs);
  }

  onLeftToExpire(held: HeldLease): void {
    this.#leases.onLeftToExpire(held);
  }

  onExtending(held: HeldLease): ExtensionObserver {
    return this.#leases.onExtending(held);
  }

  onHandedOver({ token }: HeldLease): void {
    if (token !== null) this.remainingLocks.onHandedOver(token);
  }

  onFailed(client: Client, call: string, error: unknown): void {
    this.#calls.onFailed(client, call, error);
  }
}

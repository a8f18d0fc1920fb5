import { PLAIN, type Application } from './schedule/Application';
import type { MasterFault, TotalLoss } from './schedule/Schedule';
import type { MasterSet } from './server/MasterSet';
import { parseMasterNumber } from './server/Servers';
import type { SimulatedServer } from './server/SimulatedServer';
import type { Voter } from './server/Voter';
import type { SimulatedSystem } from './SimulatedSystem';

/**
 * Flushes, restarts and destroys masters, but only within the limits that the protocol promises to survive. A loss
 * beyond those limits could break a guarantee even in a correct library, so it is skipped or turned into a restart that
 * keeps the data.
 */
export class DataLosses {
  /** The masters that are down and will not come back with their current data. */
  readonly #losingData = new Set<SimulatedServer>();
  /** When each master last lost its data. */
  readonly #lostMs = new Map<SimulatedServer, number>();
  /** The masters that have lost data, and had not been admitted again at the time of the latest fault. */
  readonly #lackingData = new Set<SimulatedServer>();
  /** When the last cut of any link ends. */
  #cutUntilMs = 0;

  constructor(private readonly system: SimulatedSystem) {}

  flush(server: SimulatedServer): void {
    if (!this.mayLoseData(server)) return;
    this.#recordFailure(server, true);
    server.flush();
    this.#lostMs.set(server, this.system.environment.nowMs);
  }

  restart(server: SimulatedServer, step: Extract<MasterFault, { readonly kind: 'restart' }>): void {
    const { environment, cluster } = this.system;
    const isTooOld = server.hasAppendOnlyFile && environment.nowMs - server.savedMs > MAX_APPEND_LAG_MS;
    const wanted = step.data === 'snapshot' && isTooOld ? 'kept' : step.data;
    const isLoss = wanted === 'lost' || (wanted === 'snapshot' && this.#isPristineInSnapshot(server));
    const data = !isLoss || this.mayLoseData(server) ? wanted : 'kept';
    this.#recordFailure(server, data !== 'kept');
    server.crash();
    if (isLoss && data !== 'kept') this.#losingData.add(server);
    environment.schedule(environment.nowMs + step.ms, () => {
      server.start(data);
      this.onNewServer();
      if (this.#losingData.delete(server)) this.#lostMs.set(server, environment.nowMs);
      if (cluster === null && environment.random.next() < GUEST_PROBABILITY) this.#startGuest(server);
    });
  }

  /** Records that a server has been started or has taken over. A single master then awaits its holders' write-back. */
  onNewServer(): void {
    const { conditions } = this.system.checker;
    if (conditions.doHoldersReturn) conditions.restoringUntilMs = this.system.environment.nowMs + WRITE_BACK_MS;
  }

  /** This is within the limits only if every client has seen the masters in use, and no new one starts meanwhile. */
  loseAll({ data, intervalMs }: TotalLoss): void {
    const { environment, servers, checker } = this.system;
    checker.conditions.isFaultFree = false;
    checker.conditions.hadOutage = true;
    for (const [index, server] of servers.current.entries()) {
      const how = data[index % data.length] ?? 'lost';
      environment.schedule(environment.nowMs + index * intervalMs, () => {
        this.#recordFailure(server, true);
        if (how === 'flush') return server.flush();
        server.crash();
        server.start(how);
      });
    }
  }

  /** Records that a link is cut for this time. A master that lacks data may then find too few sources. */
  onCut(forMs: number): void {
    this.#cutUntilMs = Math.max(this.#cutUntilMs, this.system.environment.nowMs + forMs);
    this.#recordFailure(null, false);
  }

  /** Notes in `Conditions` whether a fault makes two failures coincide, one of which is a loss of data. */
  #recordFailure(failing: SimulatedServer | null, isLoss: boolean): void {
    const { environment, masterSets, checker } = this.system;
    const failed = new Set(failing === null ? [] : [failing]);
    for (const set of masterSets) {
      for (const voter of set.voters) if (!voter.server.isUp || !set.isAdmitted(voter)) failed.add(voter.server);
    }
    for (const server of this.#lackingData) if (!failed.has(server)) this.#lackingData.delete(server);
    if (isLoss && failing !== null) this.#lackingData.add(failing);
    const failures = failed.size + Number(this.#cutUntilMs > environment.nowMs);
    if (this.#lackingData.size > 0 && failures > 1) checker.conditions.doubleFailureMs = environment.nowMs;
  }

  /**
   * Starts an application that uses only this master. Bootstrapping the master for that application must not admit it
   * for the others.
   */
  #startGuest(server: SimulatedServer): void {
    this.system.startGuest({ ...PLAIN, keyPrefix: 'other:', masters: [parseMasterNumber(server.name)] });
  }

  /** Destroys a server permanently, if the protocol tolerates that. Returns whether it did. */
  end(server: SimulatedServer): boolean {
    const isPermitted = this.mayLoseData(server);
    if (isPermitted) {
      server.crash();
      this.#losingData.add(server);
    }
    return isPermitted;
  }

  /**
   * Whether an application may start now. A first start is only safe if a majority of its masters still have the locks
   * that they granted to other applications.
   */
  mayStart(application: Application): boolean {
    if (this.system.wasStarted(application)) return true;
    const servers = this.system.numbersOf(application).map((number) => this.system.voterOf(number).server);
    return 2 * servers.filter((server) => this.#hasLostLocks(server)).length < servers.length;
  }

  #hasLostLocks(server: SimulatedServer): boolean {
    const { environment, masterSets } = this.system;
    const lostMs = this.#lostMs.get(server);
    if (lostMs === undefined || environment.nowMs - lostMs > this.system.guardMs) return false;
    return masterSets.some((set) => votersOn(set, server).some((voter) => !set.isAdmitted(voter)));
  }

  /**
   * Whether a restart from the snapshot would make the master look new. Any other snapshot contains a guard record,
   * which reveals the restart.
   */
  #isPristineInSnapshot(server: SimulatedServer): boolean {
    return this.system.masterSets.some((set) => votersOn(set, server).some((voter) => set.isPristineInSnapshot(voter)));
  }

  /** Whether the protocol tolerates that this master loses its data now. */
  mayLoseData(server: SimulatedServer): boolean {
    const { mainMembership, isGuarded, masterSets, checker } = this.system;
    // A single master has no peers to copy locks from, so it loses data only in the schedules that are about that.
    if (mainMembership.length === 1) return checker.conditions.doHoldersReturn;
    const sets = masterSets.filter((set) => votersOn(set, server).length > 0);
    return !isGuarded || sets.every((set) => this.#mayLoseDataOf(set, server));
  }

  /** An empty quorum is indistinguishable from a new deployment, so fewer masters than that may be empty at once. */
  #mayLoseDataOf(set: MasterSet, server: SimulatedServer): boolean {
    const pristine = set.voters.filter((voter) => {
      // A spare server has no trace of this application until it has been admitted.
      const isUnused = this.system.servers.isSpare(voter.server) && !set.isAdmitted(voter);
      return isUnused || voter.server === server || this.#losingData.has(voter.server) || set.isPristine(voter);
    });
    return pristine.length < set.quorum;
  }
}

/** The votes that a server casts for an application. A cluster node may serve several voting slots. */
function votersOn({ voters }: MasterSet, server: SimulatedServer): readonly Voter[] {
  return voters.filter((voter) => voter.server === server);
}

/** With `appendfsync everysec`, a crash loses at most the writes of this time. */
const MAX_APPEND_LAG_MS = 2000;

/** The time within which a holder must write its lock back to a single master. */
const WRITE_BACK_MS = 2000;

/** The probability that another application starts on a master that has just restarted. */
const GUEST_PROBABILITY = 0.2;

import { Checker } from './checker/Checker';
import { mayBlockEachOther } from './checker/exemptions';
import { Client } from './Client';
import { Cluster } from './cluster/Cluster';
import { VOTING_SLOTS } from './cluster/slots';
import type { DeliberateFault } from './deliberateFaults';
import { Environment } from './environment/Environment';
import { Machine } from './environment/Machine';
import type { SimulatedProcess } from './environment/SimulatedProcess';
import { Network } from './network/Network';
import { RecipeCalls } from './RecipeCalls';
import { canAdopt, FIRST_EXTRA, GUEST, PLAIN, type Application } from './schedule/Application';
import { GUARD_MS, type Schedule } from './schedule/Schedule';
import { MasterSet, type MasterHandle } from './server/MasterSet';
import { membershipIdsOf } from './server/guardState';
import { Rights } from './server/Rights';
import { parseMasterNumber, Servers } from './server/Servers';
import { SimulatedServer } from './server/SimulatedServer';
import type { Voter } from './server/Voter';

/** The masters, the network and the clients of one simulation, and the checker that watches them. */
export class SimulatedSystem {
  readonly environment: Environment;
  readonly servers: Servers;
  readonly rights = new Rights();
  /** Null if each master is a standalone server. */
  readonly cluster: Cluster | null;
  /** The numbers of the masters in the main membership, which applications use unless they name their own. */
  mainMembership: readonly number[];
  readonly network: Network;
  readonly clients: Client[] = [];
  readonly checker: Checker;
  readonly recipes: RecipeCalls;
  /** Whether the restart guard is on. */
  readonly isGuarded: boolean;
  /** The masters of every application that has been started, by key prefix and addresses. */
  readonly #masterSets = new Map<string, MasterSet>();
  /** The machine of each client. It survives a restart of the client. */
  readonly #machines: Machine[] = [];
  readonly #latenciesMs = new Map<string, number>();

  constructor(
    private readonly schedule: Schedule,
    private readonly fault: Partial<DeliberateFault>,
  ) {
    const environment = (this.environment = new Environment(schedule.seed));
    const { regions, doHoldersReturn = false } = schedule;
    this.isGuarded = fault.restartGuardMs !== 0;
    this.servers = new Servers((name) => {
      // Masters and clients each get half of the drift that `drift_factor` allows.
      const clockRate = fault.clockRate ?? (regions === undefined ? 1 + environment.random.between(-0.004, 0.004) : 1);
      const server = new SimulatedServer(environment, name, clockRate, fault.rewrite);
      // An extra master joins masters that are already in use, so it copies their locks.
      server.mayRecover = parseMasterNumber(name) >= FIRST_EXTRA;
      server.hasReplica = schedule.lacksReplicas !== true;
      server.hasAppendOnlyFile = schedule.hasAppendOnlyFiles === true;
      server.rights = this.rights;
      server.cacheKeys = schedule.cacheKeys ?? 0;
      server.changeClock(regions?.masterClocksMs[parseMasterNumber(name)] ?? 0);
      return server;
    });
    this.mainMembership = Array.from({ length: schedule.masters }, (_, number) => number);
    for (const number of this.mainMembership) this.servers.at(number);
    this.cluster = schedule.cluster === undefined ? null : new Cluster(environment, this.servers, schedule.cluster);
    const jitter = regions === undefined ? undefined : LONG_DISTANCE_JITTER;
    this.network = new Network(environment, this.servers, this.#latencyMs.bind(this), jitter);
    this.checker = new Checker(environment, this.servers, this.network, this.clients, doHoldersReturn);
    this.recipes = new RecipeCalls(environment, this.checker);
    if (schedule.hasQueues === true) this.checker.checkQueues(this.network);
    if (regions !== undefined && !mayBlockEachOther(regions)) this.checker.checkTurns(regions);
    // With overlapping memberships, an application may have to wait for the restart guard even without a fault.
    const haveOneMembership = schedule.applications?.every(({ masters }) => masters === null) ?? true;
    const isNear = regions === undefined && schedule.latencyMs <= MAX_FAULT_FREE_LATENCY_MS;
    this.checker.conditions.isFaultFree = isNear && haveOneMembership && this.refusedUsers.length === 0;
  }

  /** The names of the ACL users for whom no master votes at the start, because they lack `INFO`. */
  get refusedUsers(): readonly string[] {
    const { applications = [] } = this.schedule;
    return applications.flatMap(({ user, isDropIn }) =>
      isDropIn !== true && user?.lacks.includes('info') ? user.name : [],
    );
  }

  /** The current masters of every application that has been started. */
  get masterSets(): readonly MasterSet[] {
    const { applications = [PLAIN] } = this.schedule;
    const sets = applications.map((application) => this.#masterSets.get(this.#idOf(application)));
    return [...new Set(sets)].filter((set) => set !== undefined);
  }

  /** The longest quarantine of a master whose locks cannot be restored. */
  get guardMs(): number {
    return GUARD_MS + (this.cluster === null ? 0 : CLUSTER_FAILOVER_GRACE_MS);
  }

  /** The longest round trip between regions, or 0 if the schedule has none. */
  get longestRoundTripMs(): number {
    return Math.max(...(this.schedule.regions?.roundTripsMs.flat() ?? [0]));
  }

  /** Advances the virtual time, and runs the checkers after every event. */
  advance(byMs: number): void {
    this.environment.runUntil(this.environment.nowMs + byMs, (isInProcess) => this.checker.afterEvent(isInProcess));
  }

  /** Advances the virtual time until a condition holds, but by no more than `maxMs`. Returns whether it holds. */
  advanceUntil(condition: () => boolean, maxMs: number): boolean {
    for (let remainingMs = maxMs; remainingMs > 0 && !condition(); remainingMs -= POLL_MS) this.advance(POLL_MS);
    return condition();
  }

  /** The application with this number. The number wraps around, so that any step is valid in any schedule. */
  application(number: number): Application {
    const { applications = [PLAIN] } = this.schedule;
    return applications[number % applications.length] ?? PLAIN;
  }

  /** Whether an application has been started before with its current membership. */
  wasStarted(application: Application): boolean {
    return this.#masterSets.has(this.#idOf(application));
  }

  /** The applications of the schedule that have been started with their current membership, even if they have exited. */
  get startedApplications(): readonly Application[] {
    return (this.schedule.applications ?? [PLAIN]).filter((application) => this.wasStarted(application));
  }

  numbersOf({ masters }: Application): readonly number[] {
    return masters ?? this.mainMembership;
  }

  /** The server, or the slot of a cluster node, that currently acts as this master. */
  voterOf(master: number): Voter {
    return this.#handleOf(master).current;
  }

  /**
   * Replaces a client with a new process, as in a rolling restart. The old process hands its leases over if the new one
   * can adopt them, and then shuts down.
   */
  replaceClient(index: number, application: Application): void {
    const previous = this.clients[index];
    this.startClient(index, application);
    const next = this.clients[index];
    if (previous === undefined || next === undefined) return;
    this.environment.runIn(previous.process, () => {
      if (canAdopt(previous.application, application))
        for (const held of previous.leases) previous.handOver(held, next);
    });
    this.end(previous);
  }

  /** Shuts a client down gracefully: it closes its lock, and its process is killed a little later. */
  end(client: Client): void {
    this.environment.runIn(client.process, () => client.close());
    this.environment.schedule(this.environment.nowMs + TERMINATION_MS, () => client.process.kill());
  }

  /**
   * Starts a client at this index, in place of any previous one.
   *
   * @param run the first thing that its process does
   */
  startClient(
    index: number,
    application = this.clients[index]?.application ?? this.application(index),
    run = (client: Client): void => client.open(),
  ): void {
    const { environment } = this;
    const machine = (this.#machines[index] ??= new Machine(environment, `c${index}`));
    const name = this.clients[index] === undefined ? machine.name : `${machine.name}+`;
    const client = this.#createClient(machine, name, application, this.#masterSetOf(application));
    this.clients[index] = client;
    environment.runIn(client.process, () => run(client));
  }

  /** Starts an extra application on its own machine. The steps of the schedule never select it. */
  startGuest(
    application: Application,
    run = (client: Client): void => client.open(),
    machine = new Machine(this.environment, GUEST),
  ): Client {
    const client = this.#createClient(machine, machine.name, application, this.#newMasterSet(application));
    this.environment.runIn(client.process, () => run(client));
    return client;
  }

  #masterSetOf(application: Application): MasterSet {
    const id = this.#idOf(application);
    const masterSet = this.#masterSets.get(id) ?? this.#newMasterSet(application);
    this.#masterSets.set(id, masterSet);
    this.checker.conditions.hasSeveralSets = this.#masterSets.size > 1;
    return masterSet;
  }

  #newMasterSet(application: Application): MasterSet {
    const numbers = this.numbersOf(application);
    const record = this.isGuarded ? membershipIdsOf(this.#addressesOf(application), application.keyPrefix) : null;
    const handles = numbers.map((number) => this.#handleOf(number));
    return new MasterSet(handles, record, this.#regionsOf(application)?.quorum);
  }

  #handleOf(master: number): MasterHandle {
    return this.cluster?.handleOf(master) ?? this.servers.handleOf(master);
  }

  #idOf(application: Application): string {
    return [application.keyPrefix, ...this.#addressesOf(application)].join();
  }

  /** The addresses from which the library derives master ids. */
  #addressesOf({ alias, masters }: Application): readonly string[] {
    if (this.cluster !== null) return VOTING_SLOTS.map(({ slot }) => `slot ${slot}`);
    return (masters ?? this.mainMembership).map((number) => `${alias}${number}:6379`);
  }

  /** The connection settings of an application. */
  #connectionsOf(application: Application): object {
    const { keyPrefix, hasRestrictedUser, user, alias } = application;
    // A restricted ACL user is named after the key prefix that it may access.
    const username = hasRestrictedUser ? keyPrefix : user?.name;
    const credentials = username === undefined ? {} : { username, password: 'secret' };
    if (this.cluster !== null) {
      // Processes may be configured with different nodes of the same cluster, including a replica.
      return { connection: { cluster: alias === 'm' ? 'm0:6379,m1:6379' : 'm5:6379,m1:6379', ...credentials } };
    }
    const numbers = this.numbersOf(application);
    return { connections: numbers.map((number) => ({ host: `${alias}${number}`, port: 6379, ...credentials })) };
  }

  /** The quorum of the regions is that of the main membership, and would be invalid for a guest with one master. */
  #regionsOf({ masters }: Application): Schedule['regions'] {
    return masters === null ? this.schedule.regions : undefined;
  }

  #createClient(machine: Machine, name: string, application: Application, masters: MasterSet): Client {
    const { keyPrefix, user } = application;
    if (user !== undefined) this.rights.add(user, keyPrefix);
    const regions = this.#regionsOf(application);
    const options = {
      restart_guard: this.fault.restartGuardMs ?? GUARD_MS,
      key_prefix: keyPrefix,
      outage_timeout: this.schedule.outageTimeoutMs ?? null,
      // docs/regions.md advises this timeout.
      ...(regions && { quorum: regions.quorum, connect_timeout: 10_000 }),
    };
    return new Client(
      this.environment,
      { machine, name, application, masters },
      { ...this.#connectionsOf(application), options },
      this.checker,
    );
  }

  /** The latency between two machines stays the same when a process restarts. */
  #latencyMs({ machine }: SimulatedProcess, server: SimulatedServer): number {
    if (machine.name === GUEST) return 0.01;
    const rows = this.schedule.regions?.roundTripsMs;
    const roundTripMs = rows?.[this.#machines.indexOf(machine) % rows.length]?.[parseMasterNumber(server.name)];
    if (roundTripMs !== undefined) return roundTripMs / 2;
    const link = `${machine.name} ${server.name}`;
    const latencyMs = this.#latenciesMs.get(link) ?? this.schedule.latencyMs * this.environment.random.between(0.3, 2);
    this.#latenciesMs.set(link, latencyMs);
    return latencyMs;
  }
}

/** The time that a process gets to close its lock before it is killed. */
export const TERMINATION_MS = 1000;

/** Enough for a client to connect to all masters. */
export const OPENING_MS = 600;

/** How long a partitioned primary may accept writes after a failover. The library adds this to the guard. */
const CLUSTER_FAILOVER_GRACE_MS = 15_000;

/** Above this latency, the shortest TTLs may expire during a round even without a fault. */
const MAX_FAULT_FREE_LATENCY_MS = 1;

/** The latency of a long route is mostly its length, so it varies by a smaller fraction than in one data center. */
const LONG_DISTANCE_JITTER = 0.05;

const POLL_MS = 500;

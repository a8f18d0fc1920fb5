import type { Client, HeldLease } from './Client';
import { rangeOfVotingSlot } from './cluster/Cluster';
import { DataLosses } from './DataLosses';
import type { SimulatedProcess } from './environment/SimulatedProcess';
import { FreedLockRun } from './FreedLockRun';
import { HeldLockCalls } from './HeldLockCalls';
import { IdlePeriods } from './IdlePeriods';
import { MasterChanges } from './MasterChanges';
import { Operator } from './Operator';
import { canAdopt, masterNumber } from './schedule/Application';
import type {
  ClientAction,
  ClusterChange,
  ForeignCommand,
  LinkFault,
  MasterFault,
  ProcessChange,
  ProcessFault,
  RecipeCall,
  Step,
} from './schedule/Schedule';
import { runDailyJob, runJob } from './runJob';
import type { SimulatedServer } from './server/SimulatedServer';
import type { SimulatedSystem } from './SimulatedSystem';

/** Executes the steps of a schedule, and records in `Conditions` which guarantees each fault suspends. */
export class StepRunner {
  readonly #losses: DataLosses;
  readonly #changes: MasterChanges;
  readonly #idlePeriods: IdlePeriods;
  readonly #operator: Operator;

  /** @param masters the number of masters in the schedule */
  constructor(
    private readonly system: SimulatedSystem,
    private readonly masters: number,
  ) {
    this.#losses = new DataLosses(system);
    this.#operator = new Operator(system);
    this.#changes = new MasterChanges(system, this.#losses, masters);
    this.#idlePeriods = new IdlePeriods(system, this.#losses);
  }

  run(step: Step): void {
    switch (step.kind) {
      case 'acquire':
      case 'close':
        return this.#runClientAction(step);
      case 'with-lock':
      case 'once-per':
      case 'campaign':
      case 'flight':
        return this.#callRecipe(step);
      case 'idle':
      case 'stop-masters':
        return this.#idlePeriods.run(step);
      case 'force-release':
      case 'share-lock':
        return new HeldLockCalls(this.system).run(step);
      case 'free-locks':
        return new FreedLockRun(this.system, step).start();
      case 'cancel':
        return this.#cancel(step.nth);
      case 'release':
      case 'retain':
      case 'extend':
      case 'hand-over':
        return this.#runLeaseAction(step);
      case 'start':
      case 'reboot':
      case 'job':
      case 'daily-job':
        return this.#changeProcess(step);
      case 'crash':
      case 'stall':
      case 'suspend':
      case 'set-clock':
        return this.#injectProcessFault(step);
      case 'cut':
      case 'cut-requests':
      case 'cut-replies':
      case 'reset':
        return this.#injectLinkFault(step);
      case 'hang':
      case 'restart':
      case 'save':
      case 'flush':
      case 'end-faults':
      case 'reject-writes':
      case 'slow':
      case 'set-master-clock':
        return this.#injectMasterFault(step);
      case 'lose-all':
        return this.#losses.loseAll(step);
      case 'add-master':
      case 'remove-master':
      case 'replace-master':
      case 'replace-server':
      case 'move-name':
      case 'move-all-names':
        return this.#changes.run(step);
      case 'rollout':
      case 'rolling-restart':
      case 'workload':
      case 'status':
      case 'set-right':
        return this.#operator.run(step);
      case 'fail-over':
      case 'lag':
      case 'isolate':
      case 'move-slot':
        return this.#changeCluster(step);
      case 'foreign-lock':
      case 'foreign-delete':
      case 'foreign-session':
        return this.#runForeignCommand(step);
    }
  }

  #runClientAction(step: ActionOfClient): void {
    const { environment, isGuarded } = this.system;
    const client = this.#clientAt(step.client);
    if (step.kind === 'acquire') {
      // Without the restart guard there are no fencing tokens.
      const request = { ...step, isFenced: step.isFenced && isGuarded };
      return environment.runIn(client.process, () => {
        client.acquire(request);
        for (const key of step.neighbours ?? []) client.acquire({ ...request, keys: [key] });
      });
    }
    environment.runIn(client.process, () => client.close());
    environment.schedule(environment.nowMs + step.ms, () => {
      if (client.process.isAlive) environment.runIn(client.process, () => client.open());
    });
  }

  #callRecipe(step: RecipeCall): void {
    const { environment, recipes } = this.system;
    const client = this.#clientAt(step.client);
    environment.runIn(client.process, () => {
      if (step.kind === 'with-lock') recipes.runWithLock(client, step);
      else if (step.kind === 'once-per') recipes.runOncePer(client, step);
      else if (step.kind === 'campaign') recipes.runCampaign(client, step);
      else recipes.runFlight(client, step);
    });
  }

  #cancel(nth: number): void {
    const waiting = this.system.clients.flatMap(({ calls }) => [...calls]).filter(({ isCancellable }) => isCancellable);
    const call = waiting[nth % Math.max(1, waiting.length)];
    if (call === undefined) return;
    this.system.environment.runIn(call.client.process, () => call.cancel.abort(new Error('cancelled')));
  }

  #runLeaseAction(step: LeaseAction): void {
    const leases = this.system.clients.flatMap((client) => client.leases);
    const held = leases[step.nth % Math.max(1, leases.length)];
    if (held === undefined) return;
    this.system.environment.runIn(held.client.process, () => {
      // The client's own timer may have released the lease in the meantime.
      if (!held.isGivenUp) this.#useLease(held, step);
    });
  }

  #useLease(held: HeldLease, step: LeaseAction): void {
    const { client } = held;
    switch (step.kind) {
      case 'release':
        for (const each of step.isAll === true ? [...client.leases] : [held]) client.release(each);
        return;
      case 'retain':
        return client.releaseAndRetain(held, step.ms ?? KEEP_FOR_MS);
      case 'extend':
        return client.extend(held, step.ttlMs);
      case 'hand-over': {
        const to = this.#clientAt(step.to);
        return client.handOver(held, canAdopt(client.application, to.application) ? to : client);
      }
    }
  }

  #changeProcess(step: ProcessChange): void {
    const { system } = this;
    const client = this.#clientAt(step.client);
    const index = system.clients.indexOf(client);
    if (step.kind === 'reboot') {
      system.checker.conditions.isFaultFree = false;
      client.process.kill();
      client.process.machine.reboot();
      return system.startClient(index);
    }
    if (step.kind === 'daily-job') {
      system.end(client);
      return system.startClient(index, undefined, (job) => void runDailyJob(job, system.recipes, step.workMs));
    }
    const wanted = system.application(step.application);
    const application = this.#losses.mayStart(wanted) ? wanted : client.application;
    if (step.kind === 'start') return system.replaceClient(index, application);
    system.end(client);
    system.startClient(index, application, (job) => void runJob(job, step));
  }

  #injectProcessFault(step: ProcessFault): void {
    const { clients, checker } = this.system;
    const { conditions } = checker;
    const client = this.#clientAt(step.client);
    const { process } = client;
    conditions.isFaultFree = false;
    switch (step.kind) {
      case 'crash':
        process.kill();
        return this.system.startClient(clients.indexOf(client));
      case 'stall':
        return process.stall(step.ms);
      case 'suspend':
        process.suspend(step.ms);
        break;
      case 'set-clock':
        process.machine.changeWallClock(step.ms);
    }
    conditions.hasUnreliableClock ||= process.machine.hasNoReliableClock;
    conditions.mayHaveTwoHolders ||= process.machine.hasNoReliableClock;
  }

  #injectLinkFault(step: LinkFault): void {
    const { conditions } = this.system.checker;
    conditions.isFaultFree = false;
    conditions.hadOutage = true;
    const { process } = this.#clientAt(step.client);
    const { servers, cluster } = this.system;
    const number = masterNumber(step.master, this.masters);
    for (const server of cluster === null ? servers.behind(number) : [cluster.serverOf(number)]) {
      this.#injectFaultBetween(process, server, step);
    }
  }

  #injectFaultBetween(process: SimulatedProcess, server: SimulatedServer, step: LinkFault): void {
    const { network } = this.system;
    if (step.kind === 'reset') return network.reset(process, server);
    this.#losses.onCut(step.ms);
    const link = network.link(process, server);
    if (step.kind !== 'cut-replies') link.cut('request', step.ms);
    if (step.kind !== 'cut-requests') link.cut('reply', step.ms);
  }

  #injectMasterFault(step: MasterFault): void {
    const { environment, checker } = this.system;
    const { conditions } = checker;
    const server = this.#serverAt(step.master);
    conditions.isFaultFree = false;
    switch (step.kind) {
      case 'hang':
        conditions.hadOutage = true;
        return server.hang(step.ms);
      case 'restart':
        return this.#losses.restart(server, step);
      case 'save':
        return server.save();
      case 'flush':
        return this.#losses.flush(server);
      case 'end-faults':
        return server.endFaults();
      case 'reject-writes':
        if (step.ms !== undefined) environment.schedule(environment.nowMs + step.ms, () => server.rejectWrites(null));
        return server.rejectWrites(step.writeError);
      case 'slow':
        return server.slowness.begin(step.delayMs, step.ms, step.part);
      case 'set-master-clock':
        // A jump forward expires existing locks early. A jump back keeps locks for too long.
        conditions.mayHaveTwoHolders ||= step.ms < 0 || server.keyspace.hasExpiries;
        return server.changeClock(step.ms);
    }
  }

  #changeCluster(step: ClusterChange): void {
    const { cluster, checker } = this.system;
    const node = this.#serverAt(step.master).node;
    if (cluster === null || node === null) return;
    checker.conditions.isFaultFree = false;
    checker.conditions.hadOutage = true;
    switch (step.kind) {
      case 'fail-over':
        return cluster.elections.handOver(node, step.ms);
      case 'lag':
        return cluster.elections.copy(node, step.ms);
      case 'isolate':
        return cluster.isolate(node, step.ms);
      case 'move-slot':
        return cluster.moves.begin(rangeOfVotingSlot(masterNumber(step.master, this.masters)), step.nth, step.ms);
    }
  }

  #runForeignCommand(step: ForeignCommand): void {
    const { environment, servers, checker } = this.system;
    const { server, tag } = this.system.voterOf(masterNumber(step.master, this.masters));
    const key = tag + step.key;
    checker.conditions.isFaultFree = false;
    if (step.kind === 'foreign-delete') {
      checker.conditions.mayHaveTwoHolders = true;
      for (const target of step.isEverywhere ? servers.current : [server]) target.keyspace.delete(step.key);
    } else if (step.kind === 'foreign-session') {
      const session = `${environment.random.uuid()} user=17`;
      server.keyspace.set(key, session, server.clockMs() + SESSION_MS);
      checker.foreignData.add(server, key, session);
    } else if (server.keyspace.get(key) === null && (server.node?.rejectionFor([key]) ?? null) === null) {
      // A cluster node redirects other clients too. If it stored a foreign lock in place of a key that has migrated, it
      // would answer for that key again, and tell the holder that its lock is gone.
      server.keyspace.set(key, 'foreign', server.clockMs() + step.ms);
    }
  }

  /** Indices wrap around, so that any step is valid with any number of clients and masters. */
  #clientAt(index: number): Client {
    return this.system.clients[index % this.system.clients.length] as Client;
  }

  #serverAt(inStep: number): SimulatedServer {
    return this.system.voterOf(masterNumber(inStep, this.masters)).server;
  }
}

/** The default `keepFor` of a `retain` step. */
const KEEP_FOR_MS = 400;

const SESSION_MS = 600_000;

type LeaseAction = Extract<ClientAction, { readonly kind: 'release' | 'retain' | 'extend' | 'hand-over' }>;
type ActionOfClient = Extract<ClientAction, { readonly client: number }>;

import { LIFECYCLE } from '../../lib/api/internalMembers';
import type { Client } from './Client';
import { RolloutLock } from './RolloutLock';
import { exit } from './runJob';
import { type Application, FIRST_EXTRA, PLAIN } from './schedule/Application';
import type { OperatorStep, RightChange, Rollout, RollingRestart, StatusCheck, Workload } from './schedule/procedures';
import { GUARD_MS } from './schedule/Schedule';
import type { SimulatedSystem } from './SimulatedSystem';

/**
 * Follows the procedures of docs/operations.md to the letter, including their waits and their
 * runs of `redlock status`. Each step returns when its procedure is over. Nothing here counts as a fault that could excuse
 * a repeated job or a lower fencing token.
 *
 * A client whose process is running is a service, which a rollout restarts. One whose process has exited is a host on
 * which cron starts short jobs.
 */
export class Operator {
  #nextMaster = FIRST_EXTRA;
  /** How many different daily jobs have been started so far. */
  #jobCount = 0;

  constructor(private readonly system: SimulatedSystem) {}

  run(step: OperatorStep): void {
    if (step.kind === 'status') return this.#checkStatus(step);
    if (step.kind === 'set-right') return this.#setRight(step);
    this.system.checker.conditions.isFaultFree = false;
    if (step.kind === 'workload') return this.#runWorkload(step);
    if (step.kind === 'rolling-restart') return this.#restartInTurn(step);
    this.#rollOut(step);
  }

  #checkStatus({ application }: StatusCheck): void {
    if (this.#runStatus(this.system.application(application))) return;
    this.system.checker.violations.add('unavailable', 'a status check finds that a healthy master cannot vote');
  }

  #setRight({ client, right, isGranted }: RightChange): void {
    const { clients, rights } = this.system;
    const user = clients[client % clients.length]?.application.user;
    if (user !== undefined) rights.set(user.name, right, isGranted);
  }

  #restartInTurn({ data, statusDelayMs = 0 }: RollingRestart): void {
    const { system } = this;
    this.#awaitAllReady();
    for (const number of system.mainMembership) {
      system.servers.at(number).crash();
      system.advance(RESTART_MS);
      system.servers.at(number).start(data);
      if (statusDelayMs > 0) system.advance(statusDelayMs);
      this.#awaitAllReady();
    }
  }

  #rollOut({ change, master, statusLeadMs, isRetiredDead, rolloutMs, hasNewJobs, heldLock }: Rollout): void {
    const { system } = this;
    const previous = system.mainMembership;
    const retired = change === 'add' ? undefined : previous[master % previous.length];
    const added = change === 'remove' ? [] : [this.#nextMaster++];
    const next = [...previous.filter((number) => number !== retired), ...added];
    const workload = { client: 0, hasNewJob: hasNewJobs, isFenced: false };
    // A master that replaces another stays quarantined while old processes run.
    const awaitMasters = (): void => (change === 'replace' ? undefined : this.#awaitAllReady());
    const lock = heldLock === undefined ? null : new RolloutLock(system, heldLock);

    if (statusLeadMs !== null) {
      this.#runStatus({ ...PLAIN, masters: next });
      system.advance(statusLeadMs);
      if (hasNewJobs) this.#runWorkload(workload);
    }
    if (isRetiredDead) this.#shutDown(retired);

    system.mainMembership = next;
    this.#update(0);
    system.advance(rolloutMs);
    lock?.passOn(awaitMasters);
    // The other hosts still have the old configuration.
    if (hasNewJobs && system.clients.length > 1) {
      this.#runWorkload({ ...workload, client: 1 }, { ...PLAIN, masters: previous });
    }
    for (let index = 1; index < system.clients.length; index += 1) this.#update(index);

    awaitMasters();
    system.advance(GUARD_MS + EXPIRY_MARGIN_MS);
    this.#awaitAllReady();
    this.#shutDown(retired);
  }

  /** Gives a host the current configuration. On a host with cron, the next job is started with it. */
  #update(index: number): void {
    if (this.system.clients[index]?.process.isAlive === true) this.system.replaceClient(index, PLAIN);
    else this.#runWorkload({ client: index, hasNewJob: false, isFenced: false });
  }

  /** The locks are deleted too, so that the checkers do not count them. */
  #shutDown(number: number | undefined): void {
    if (number === undefined) return;
    this.system.servers.at(number).crash();
    this.system.servers.at(number).flush();
  }

  /** `until redlock status --all; do sleep ...; done` */
  #awaitAllReady(): void {
    const { environment, checker } = this.system;
    const deadlineMs = environment.nowMs + MAX_WAIT_MS;
    while (!this.#runStatus(PLAIN)) {
      if (environment.nowMs > deadlineMs) return checker.violations.add('late start', 'a master does not become ready');
      this.system.advance(STATUS_INTERVAL_MS);
    }
  }

  /** Runs `redlock status --all`, and returns whether it has found all masters ready. */
  #runStatus(application: Application): boolean {
    let areAllReady = false;
    const status = async (client: Client): Promise<void> => {
      const states = (): readonly string[] => client.lock.getStatus().masters.map(({ state }) => state);
      client.lock[LIFECYCLE].isOnlyLooking = true;
      client.open();
      await client.lastCall;
      for (let waitedMs = 0; waitedMs < RECOVERY_WAIT_MS && states().includes('recovering'); waitedMs += POLL_MS) {
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      }
      areAllReady = client.isOpen && states().every((state) => state === 'ready');
      await exit(client);
    };
    const { process } = this.system.startGuest(application, (client) => void status(client));
    this.system.advanceUntil(() => !process.isAlive, MAX_WAIT_MS);
    return areAllReady;
  }

  /** @param application the configuration of a short job. A service keeps the one with which it was started */
  #runWorkload({ client: inStep, hasNewJob, isFenced }: Omit<Workload, 'kind'>, application = PLAIN): void {
    const { environment, clients, recipes } = this.system;
    const index = inStep % clients.length;
    const isService = clients[index]?.process.isAlive === true;
    if (!isService) this.system.startClient(index, application);
    const client = clients[index] as Client;
    if (hasNewJob) this.#jobCount += 1;

    let isDone = false;
    const work = async (): Promise<void> => {
      await client.lastCall;
      const calls = Array.from({ length: this.#jobCount }, (_, job) => {
        // The period also serves as the job's name.
        recipes.runOncePer(client, { ...DAILY_JOB, periodMs: DAILY_JOB.periodMs + job });
        return client.lastCall;
      });
      await Promise.all(calls);
      if (isFenced) {
        client.acquire({ keys: ['a'], ttlMs: 3000, timeoutMs: 1000, isRenewed: false, isFenced, heldMs: 0 });
        await client.lastCall;
      }
      if (!isService) await exit(client);
      isDone = true;
    };
    environment.runIn(client.process, () => void work());
    this.system.advanceUntil(() => isDone || !client.process.isAlive, MAX_WAIT_MS);
  }
}

const DAILY_JOB = { periodMs: 12 * 3_600_000, isRetried: false, ttlMs: 3000, workMs: 10, isFailing: false };

const RESTART_MS = 300;

/** What the manual adds to `restart_guard` when it says to wait for the locks of the old configuration to expire. */
const EXPIRY_MARGIN_MS = 10_000;

const STATUS_INTERVAL_MS = 3000;

/** How long `redlock status --all` waits for a recovery. */
const RECOVERY_WAIT_MS = 5000;

const POLL_MS = 100;

/** Longer than any quarantine that the manual lists. */
const MAX_WAIT_MS = 3 * GUARD_MS;

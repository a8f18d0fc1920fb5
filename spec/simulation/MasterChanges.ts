import type { DataLosses } from './DataLosses';
import { FIRST_EXTRA, masterNumber, PLAIN } from './schedule/Application';
import type { MasterChange } from './schedule/Schedule';
import type { SimulatedServer } from './server/SimulatedServer';
import type { SimulatedSystem } from './SimulatedSystem';

/** Plays the operator: adds, removes and replaces masters of the main membership, fails masters over, and moves their names. */
export class MasterChanges {
  #nextExtra = FIRST_EXTRA;
  /** The masters that were removed from the main membership. They are reused when a master is added. */
  readonly #removed: number[] = [];
  /** The clients that have not been restarted with the current membership yet. */
  #waiting = new Set<number>();

  /** @param masters the number of masters in the schedule */
  constructor(
    private readonly system: SimulatedSystem,
    private readonly losses: DataLosses,
    private readonly masters: number,
  ) {}

  run(step: MasterChange): void {
    this.system.checker.conditions.isFaultFree = false;
    if (step.kind === 'replace-server') return this.#replaceServer(step);
    if (step.kind === 'move-name') return this.#moveName(step);
    if (step.kind === 'move-all-names') return this.#moveAllNames();
    // Finish the previous rolling restart first, so that at most two memberships are in use at once.
    for (const client of this.#waiting) this.#restart(client);
    const { mainMembership, clients, environment } = this.system;
    const next = this.#changed(mainMembership, step);
    if (next === null) return;
    // An added master copies the locks of its peers, even if it has been a member before.
    for (const added of next) if (!mainMembership.includes(added)) this.system.servers.at(added).mayRecover = true;
    this.system.mainMembership = next;
    this.#waiting = new Set(clients.flatMap(({ application }, index) => (application.masters === null ? [index] : [])));
    let atMs = environment.nowMs;
    for (const client of this.#waiting) {
      environment.schedule(atMs, () => this.#restart(client));
      atMs += step.intervalMs;
    }
  }

  /** Returns the membership after a change, or null if the change is not possible. */
  #changed(membership: readonly number[], { kind, master }: MembershipChange): readonly number[] | null {
    const chosen = membership[master % membership.length] ?? 0;
    const others = membership.filter((number) => number !== chosen);
    switch (kind) {
      case 'add-master':
        return membership.length < MAX_MASTERS ? [...membership, this.#removed.pop() ?? this.#newMaster()] : null;
      case 'remove-master':
        // The protocol promises nothing for a change to a single master.
        if (others.length < 2) return null;
        this.#removed.push(chosen);
        return others;
      case 'replace-master':
        return this.losses.end(this.system.servers.at(chosen)) ? [...others, this.#newMaster()] : null;
    }
  }

  #newMaster(): number {
    this.#nextExtra += 1;
    return this.#nextExtra - 1;
  }

  #restart(client: number): void {
    const { clients } = this.system;
    if (this.#waiting.delete(client)) this.system.replaceClient(client, clients[client]?.application ?? PLAIN);
  }

  #replaceServer({ master, isPromoted, lagMs, ms }: ServerReplacement): void {
    const { environment, servers } = this.system;
    const number = masterNumber(master, this.masters);
    const previous = servers.at(number);
    const copy = previous.keyspace.snapshot();
    environment.schedule(environment.nowMs + lagMs, () => {
      if (servers.at(number) !== previous) return;
      // A former master that is promoted again may still be down, and no holder could return to it in time.
      const isNew = !isPromoted || this.system.checker.conditions.doHoldersReturn;
      servers.exchange(number, isNew).takeOverFrom(previous, copy, isPromoted);
      this.losses.onNewServer();
      environment.schedule(environment.nowMs + ms, () => {
        const current = servers.at(number);
        if (current === previous) return;
        // Demoting the old master closes its connections, and no host name leads to it any more.
        previous.crash();
        if (isPromoted) current.follower = previous.name;
      });
    });
  }

  #moveName({ master, server: target, stopsAfterMs }: NameMove): void {
    const { servers, environment } = this.system;
    const number = masterNumber(master, this.masters);
    const [current, previous] = servers.behind(number);
    if (current === undefined || !this.#mayMoveName(number)) return;
    if (target === 'previous') {
      if (previous?.isUp === true) servers.exchange(number, false);
      return;
    }
    if (!this.losses.mayLoseData(current)) return;
    if (target === 'used') {
      if (!servers.hasSpare(number)) return;
      this.#moveToSpare(number);
    } else {
      const data = target === 'clone' ? current.keyspace.snapshot() : new Map<string, never>();
      servers.exchange(number, true).takeOverFrom(current, data, false);
    }
    if (stopsAfterMs !== undefined) environment.schedule(environment.nowMs + stopsAfterMs, () => retire(current));
  }

  /**
   * A process that starts after all names have moved cannot tell the servers from a new installation. So the move takes
   * place only while every client is running, and they get the time to record the loss before the next step.
   */
  #moveAllNames(): void {
    const { servers, mainMembership, clients } = this.system;
    const areRunning = clients.every(({ isOpen, process }) => isOpen && process.isAlive && !process.isStalled);
    if (!areRunning || !mainMembership.every((number) => servers.hasSpare(number))) return;
    for (const number of mainMembership) {
      retire(servers.at(number));
      this.#moveToSpare(number);
    }
    this.system.advance(RECONNECT_MS);
  }

  #moveToSpare(number: number): void {
    const { servers, environment } = this.system;
    const spare = servers.moveToSpare(number);
    spare.tookOverMs = environment.nowMs;
    spare.mayRecover = true;
  }

  /** Whether the protocol tolerates a second running server behind this name. See docs/internals/safety.md. */
  #mayMoveName(number: number): boolean {
    const { servers, mainMembership } = this.system;
    const peers = mainMembership.filter((peer) => peer !== number);
    const movedPeers = peers.filter((peer) => servers.behind(peer).some(({ isUp }, index) => index > 0 && isUp));
    // With an even number of masters, two old servers can serve as sources for each other's replacements.
    if (mainMembership.length % 2 === 0) return movedPeers.length === 0;
    // A process that stays on the old servers learns of their replacements only from a master that has not moved.
    return movedPeers.length < peers.length;
  }
}

/** Shuts a server down for good. Its locks are deleted, so that the checkers do not count them. */
function retire(server: SimulatedServer): void {
  server.crash();
  server.flush();
}

type NameMove = Extract<MasterChange, { readonly kind: 'move-name' }>;
type ServerReplacement = Extract<MasterChange, { readonly kind: 'replace-server' }>;
type MembershipChange = Exclude<MasterChange, ServerReplacement | NameMove | { readonly kind: 'move-all-names' }>;

const MAX_MASTERS = 5;

const RECONNECT_MS = 2500;

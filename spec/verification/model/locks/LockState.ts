/**
 * The state of the lock model: all masters, clients and recoverers. It is packed into a byte array, because a search
 * copies millions of states.
 */
import type { Scenario } from './Scenario';

export class LockState {
  private constructor(
    private readonly layout: Layout,
    private readonly bytes: Uint8Array,
  ) {}

  /** All masters are admitted, and all clients are idle. */
  static initial(scenario: Scenario): LockState {
    const layout = new Layout(scenario);
    const state = new LockState(layout, new Uint8Array(layout.size));
    state.remainingLosses = scenario.losses;
    for (let m = 0; m < scenario.masters; m++) state.setMaster(m, MasterField.admission, Admission.admitted);
    for (let c = 0; c < scenario.clients; c++) state.setClient(c, ClientField.remainingExtensions, scenario.extensions);
    return state;
  }

  copy(): LockState {
    return new LockState(this.layout, this.bytes.slice());
  }

  get remainingLosses(): number {
    return this.bytes[0] ?? 0;
  }

  set remainingLosses(count: number) {
    this.bytes[0] = count;
  }

  client(client: number, field: FieldOf<typeof ClientField>): number {
    return this.bytes[this.layout.client(client) + field] ?? 0;
  }

  setClient(client: number, field: FieldOf<typeof ClientField>, value: number): void {
    this.bytes[this.layout.client(client) + field] = value;
  }

  recoverer(recoverer: number, field: FieldOf<typeof RecovererField>): number {
    return this.bytes[this.layout.recoverer(recoverer) + field] ?? 0;
  }

  setRecoverer(recoverer: number, field: FieldOf<typeof RecovererField>, value: number): void {
    this.bytes[this.layout.recoverer(recoverer) + field] = value;
  }

  master(master: number, field: FieldOf<typeof MasterField>): number {
    return this.bytes[this.layout.master(master) + field] ?? 0;
  }

  setMaster(master: number, field: FieldOf<typeof MasterField>, value: number): void {
    this.bytes[this.layout.master(master) + field] = value;
  }

  /** The status of a client's command to a master. */
  command(master: number, client: number, command: FieldOf<typeof Command>): number {
    return this.bytes[this.layout.command(master, client) + command] ?? 0;
  }

  setCommand(master: number, client: number, command: FieldOf<typeof Command>, status: number): void {
    this.bytes[this.layout.command(master, client) + command] = status;
  }

  /** Whether the command is in flight: sent, but not yet run by the master. */
  isSent(master: number, client: number, command: FieldOf<typeof Command>): boolean {
    return this.command(master, client, command) === CommandStatus.sent;
  }

  /** The role that a master plays in a recoverer's current recovery. */
  role(master: number, recoverer: number): number {
    return this.bytes[this.layout.role(master, recoverer)] ?? 0;
  }

  setRole(master: number, recoverer: number, role: number): void {
    this.bytes[this.layout.role(master, recoverer)] = role;
  }

  isAdmitted(master: number): boolean {
    return this.master(master, MasterField.admission) === Admission.admitted;
  }

  /** Sets the lock tokens and the TTL of the key on a master. */
  setKey(master: number, tokens: number, ttl: number): void {
    this.setMaster(master, MasterField.tokens, tokens);
    this.setMaster(master, MasterField.ttl, ttl);
  }

  /** The number of masters on which a client's command has this status. */
  countCommands(client: number, command: FieldOf<typeof Command>, status: number): number {
    let count = 0;
    for (let m = 0; m < this.layout.masters; m++) if (this.command(m, client, command) === status) count++;
    return count;
  }

  /** The master that a recoverer is recovering, or -1 for none. */
  targetOf(recoverer: number): number {
    for (let m = 0; m < this.layout.masters; m++) if (this.role(m, recoverer) === Role.target) return m;
    return -1;
  }

  /** How many masters a recoverer has read. */
  countSources(recoverer: number): number {
    let count = 0;
    for (let m = 0; m < this.layout.masters; m++) if (this.role(m, recoverer) === Role.source) count++;
    return count;
  }

  /** Makes the recoverer idle and discards its progress. */
  resetRecoverer(recoverer: number): void {
    const offset = this.layout.recoverer(recoverer);
    this.bytes.fill(0, offset, offset + RECOVERER_SIZE);
    for (let m = 0; m < this.layout.masters; m++) this.setRole(m, recoverer, Role.none);
  }
}

const Admission = { recovering: 0, admitted: 1 } as const;
const Phase = { idle: 0, acquiring: 1, held: 2, finished: 3, handedOver: 4 } as const;
const Extension = { none: 0, running: 1, succeeded: 2 } as const;
/** The status of an acquire, an extension or a repair. */
const CommandStatus = { none: 0, sent: 1, granted: 2, denied: 3 } as const;
/** The status of a release. A `failed` release is retried once the master is admitted. */
const ReleaseStatus = { none: 0, sent: 1, failed: 2 } as const;
/** A recoverer writes to its target. A master becomes a source once the recoverer has read it. */
const Role = { none: 0, target: 1, source: 2 } as const;

// The offsets of the fields within each part of the state.

const ClientField = { phase: 0, age: 1, validity: 2, extension: 3, extensionAge: 4, remainingExtensions: 5 } as const;
/** `tokens` and `ttl` hold what the recoverer has read but not yet merged into its target. */
const RecovererField = { isBusy: 0, waited: 1, isSameIncarnation: 2, tokens: 3, ttl: 4 } as const;
/** `tokens` has a bit for each client. */
const MasterField = { admission: 0, tokens: 1, ttl: 2 } as const;
const Command = { acquire: 0, extend: 1, repair: 2, release: 3 } as const;

/**
 * Other files destructure these constants once. With separate exports, tsx would call a getter on every use, which
 * slows the search down.
 */
export const Codes = {
  Admission,
  Phase,
  Extension,
  CommandStatus,
  ReleaseStatus,
  Role,
  ClientField,
  RecovererField,
  MasterField,
  Command,
};

type FieldOf<T extends Record<string, number>> = T[keyof T];

const CLIENT_SIZE = 6;
const RECOVERER_SIZE = 5;
const MASTER_SIZE = 3;
const COMMANDS = 4;

/** Computes the byte offset of each part of the state. */
class Layout {
  readonly size: number;
  readonly masters: number;
  private readonly recoverersOffset: number;
  private readonly mastersOffset: number;
  private readonly rolesOffset: number;
  private readonly masterSize: number;

  constructor({ masters, clients, recoverers }: Scenario) {
    this.masters = masters;
    this.recoverersOffset = 1 + CLIENT_SIZE * clients;
    this.mastersOffset = this.recoverersOffset + RECOVERER_SIZE * recoverers;
    this.rolesOffset = MASTER_SIZE + COMMANDS * clients;
    this.masterSize = this.rolesOffset + recoverers;
    this.size = this.mastersOffset + this.masterSize * masters;
  }

  client(client: number): number {
    return 1 + CLIENT_SIZE * client;
  }

  recoverer(recoverer: number): number {
    return this.recoverersOffset + RECOVERER_SIZE * recoverer;
  }

  master(master: number): number {
    return this.mastersOffset + this.masterSize * master;
  }

  command(master: number, client: number): number {
    return this.master(master) + MASTER_SIZE + COMMANDS * client;
  }

  role(master: number, recoverer: number): number {
    return this.master(master) + this.rolesOffset + recoverer;
  }
}

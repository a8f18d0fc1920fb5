/** The state of the membership model. */

/** The remaining budget of each kind of event. */
const Field = { restarts: 0, cuts: 1, guards: 2 } as const;
const FIELDS = 3;

/**
 * - `record`: the id of the master's guard record.
 * - `tokens`: the set of processes whose locks it has.
 * - `copier`: 1 + the index of the process that is copying locks to it, or 0.
 * - `copied`: the set of masters from which that process has copied so far.
 */
const MasterField = { record: 0, tokens: 1, copier: 2, copied: 3 } as const;
const MASTER_SIZE = 4;

/**
 * - `votes`: the set of masters that have granted the lock in the process's current round.
 * - `lost`: those among them that have since lost data.
 * - `cut`: the set of masters that the process cannot reach.
 * - `records`: from this offset on, the id of each master's record as the process last read it.
 */
const ProcessField = { flags: 0, votes: 1, lost: 2, cut: 3, records: 4 } as const;

/**
 * - `holds`: the process holds the lock.
 * - `open`: it has checked all reachable masters, and may start acquiring.
 * - `used`: it has seen its membership active on some master.
 * - `released`: it has released the lock, and does not ask for it again.
 */
const Flag = { holds: 1, open: 2, used: 4, released: 8 } as const;

/**
 * Other files destructure these constants once. With separate exports, tsx would call a getter on every use, which
 * slows the search down.
 */
export const Codes = { Field, MasterField, ProcessField, Flag };

type FieldOf<T extends Record<string, number>> = T[keyof T];

/** All masters and processes, packed into an array of small numbers, because a search copies millions of states. */
export class MembershipState {
  private constructor(
    private readonly masters: number,
    private readonly numbers: Uint16Array,
  ) {}

  static empty(masters: number, processes: number): MembershipState {
    const size = FIELDS + MASTER_SIZE * masters + (ProcessField.records + masters) * processes;
    return new MembershipState(masters, new Uint16Array(size));
  }

  copy(): MembershipState {
    return new MembershipState(this.masters, this.numbers.slice());
  }

  get key(): string {
    return String.fromCharCode(...this.numbers);
  }

  get(field: FieldOf<typeof Field>): number {
    return this.numbers[field] ?? 0;
  }

  set(field: FieldOf<typeof Field>, value: number): void {
    this.numbers[field] = value;
  }

  master(master: number, field: FieldOf<typeof MasterField>): number {
    return this.numbers[FIELDS + MASTER_SIZE * master + field] ?? 0;
  }

  /** Sets all fields of a master. */
  setMaster(master: number, record: number, tokens: number, copier = 0, copied = 0): void {
    this.numbers.set([record, tokens, copier, copied], FIELDS + MASTER_SIZE * master);
  }

  setTokens(master: number, tokens: number): void {
    this.numbers[FIELDS + MASTER_SIZE * master + MasterField.tokens] = tokens;
  }

  process(process: number, field: FieldOf<typeof ProcessField>): number {
    return this.numbers[this.#offsetOf(process) + field] ?? 0;
  }

  setProcess(process: number, field: FieldOf<typeof ProcessField>, value: number): void {
    this.numbers[this.#offsetOf(process) + field] = value;
  }

  is(process: number, flag: FieldOf<typeof Flag>): boolean {
    return (this.process(process, ProcessField.flags) & flag) !== 0;
  }

  setFlag(process: number, flag: FieldOf<typeof Flag>): void {
    this.setProcess(process, ProcessField.flags, this.process(process, ProcessField.flags) | flag);
  }

  /** The id of a master's record as the process last read it, or 0 if it has no current reading. */
  read(process: number, master: number): number {
    return this.numbers[this.#offsetOf(process) + ProcessField.records + master] ?? 0;
  }

  setRead(process: number, master: number, record: number): void {
    this.numbers[this.#offsetOf(process) + ProcessField.records + master] = record;
  }

  endRound(process: number): void {
    this.setProcess(process, ProcessField.votes, 0);
    this.setProcess(process, ProcessField.lost, 0);
  }

  #offsetOf(process: number): number {
    return FIELDS + MASTER_SIZE * this.masters + (ProcessField.records + this.masters) * process;
  }
}

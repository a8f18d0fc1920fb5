/**
 * Gives the same key to states that differ only in the order of their masters, clients and recoverers. It sorts the
 * masters, and picks the permutation of clients and recoverers that yields the smallest key.
 */
import { Codes, type LockState } from './LockState';
import type { Scenario } from './Scenario';

const { ClientField, Command, MasterField, RecovererField } = Codes;

export class SymmetryReduction {
  readonly #clientOrders: readonly Order[];
  readonly #recovererOrders: readonly Order[];
  readonly #masters: Order;

  constructor({ masters, clients, recoverers, adopters }: Scenario) {
    // With adopters, the clients have different roles and are not interchangeable.
    this.#clientOrders = adopters > 0 ? [indices(clients)] : permutations(clients);
    this.#recovererOrders = permutations(recoverers);
    this.#masters = indices(masters);
  }

  keyOf(state: LockState): string {
    let smallest = '';
    for (const clients of this.#clientOrders) {
      if (this.#clientOrders.length > 1 && !isSorted(state, clients)) continue;
      for (const recoverers of this.#recovererOrders) {
        const key = this.#keyFor(state, clients, recoverers);
        if (smallest === '' || key < smallest) smallest = key;
      }
    }
    return smallest;
  }

  /** The key for one permutation: two characters for each part of the state. */
  #keyFor(state: LockState, clients: Order, recoverers: Order): string {
    const characters = [state.remainingLosses];
    for (const c of clients) addTo(characters, packClient(state, c));
    for (const r of recoverers) addTo(characters, packRecoverer(state, r, clients));
    const masters = this.#masters.map((m) => packMaster(state, m, clients, recoverers));
    for (const master of masters.sort((a, b) => a - b)) addTo(characters, master);
    return String.fromCharCode(...characters);
  }
}

type Order = readonly number[];

/** Appends a number of up to 32 bits. Truncating a larger one would give two different states the same key. */
function addTo(characters: number[], packed: number): void {
  if (packed > 0xffffffff) throw new RangeError('a part of the state needs more than 32 bits');
  characters.push(packed >>> 16, packed & 0xffff);
}

/** Whether a permutation sorts the clients by their own fields. Only such permutations need to be tried. */
function isSorted(state: LockState, clients: Order): boolean {
  let previous = -1;
  for (const c of clients) {
    const packed = packClient(state, c);
    if (packed < previous) return false;
    previous = packed;
  }
  return true;
}

const CLIENT_FIELDS = Object.values(ClientField);

/** Packs all fields of a client into one number. */
function packClient(state: LockState, c: number): number {
  let packed = 0;
  for (const field of CLIENT_FIELDS) packed = packed * 8 + state.client(c, field);
  return packed;
}

function packRecoverer(state: LockState, r: number, clients: Order): number {
  let packed = reordered(state.recoverer(r, RecovererField.tokens), clients);
  packed = packed * 8 + state.recoverer(r, RecovererField.ttl);
  packed = packed * 8 + state.recoverer(r, RecovererField.waited);
  packed = packed * 2 + state.recoverer(r, RecovererField.isBusy);
  return packed * 2 + state.recoverer(r, RecovererField.isSameIncarnation);
}

/** Needs at most 32 bits with three clients and two recoverers. */
function packMaster(state: LockState, m: number, clients: Order, recoverers: Order): number {
  let packed = state.master(m, MasterField.admission);
  packed = packed * 8 + reordered(state.master(m, MasterField.tokens), clients);
  packed = packed * 8 + state.master(m, MasterField.ttl);
  for (const c of clients) {
    packed = packed * 4 + state.command(m, c, Command.acquire);
    packed = packed * 4 + state.command(m, c, Command.extend);
    packed = packed * 2 + state.command(m, c, Command.repair);
    packed = packed * 4 + state.command(m, c, Command.release);
  }
  for (const r of recoverers) packed = packed * 4 + state.role(m, r);
  return packed;
}

/** Permutes the bits of a set of lock tokens to match the order of the clients. */
function reordered(tokens: number, clients: Order): number {
  let result = 0;
  if (tokens === 0) return result;
  for (let index = 0; index < clients.length; index++) {
    if ((tokens & (1 << (clients[index] ?? 0))) !== 0) result |= 1 << index;
  }
  return result;
}

function indices(count: number): number[] {
  return [...new Array<number>(count).keys()];
}

/** All permutations of the numbers from 0 to `count - 1`. */
function permutations(count: number): number[][] {
  if (count === 0) return [[]];
  return permutations(count - 1).flatMap((order) =>
    indices(count).map((index) => [...order.slice(0, index), count - 1, ...order.slice(index)]),
  );
}

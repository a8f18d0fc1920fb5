/** The state of the crash vector model. States are immutable, and share their unchanged parts. */

/** For each master, the highest known ballot, or `NO_BALLOT`. */
export type Vector = readonly number[];

export const NO_BALLOT = 0;

/** Stands for a missing server index. */
export const NONE = -1;

/** A ballot is ordered by its number, and then by its server. Sets of servers are bit masks, so there are at most 8. */
export function ballotFor(number: number, server: number): number {
  return number * 8 + server;
}

/** What a server's guard record says about one membership. */
export interface Entry {
  readonly vector: Vector;
  readonly isAdmitted: boolean;
  /** Whether the server has this membership's locks, but waits for the other membership. */
  readonly isCopied: boolean;
  /** The set of servers that founded the membership. */
  readonly founders: number;
}

/** One incarnation of a master. */
export interface Server {
  readonly master: number;
  readonly isUp: boolean;
  readonly isPromoted: boolean;
  /** The lock of each client. */
  readonly locks: readonly Lock[];
  /** Whether the server has the fencing token of client 0. */
  readonly hasFencingToken: boolean;
  readonly isQuarantined: boolean;
  /** One entry per membership. */
  readonly entries: readonly Entry[];
}

/** Ordered by expiry. */
export const Lock = { absent: 0, acquired: 1, extended: 2 } as const;
export type Lock = (typeof Lock)[keyof typeof Lock];

export const Phase = { idle: 0, acquiring: 1, holding: 2, extending: 3, extended: 4, expired: 5 } as const;
export type Phase = (typeof Phase)[keyof typeof Phase];

export interface Client {
  readonly phase: Phase;
  /** The set of masters that have voted in this round, and the set of servers whose votes still count. */
  readonly voted: number;
  readonly counted: number;
  readonly known: Vector;
  /** How many servers there were when the round began. */
  readonly serversAtStart: number;
  /** The set of servers that were already in quarantine when the client began to acquire. */
  readonly quarantinedAtStart: number;
  /** Whether the round began after an earlier grant had expired, and has yet to see that grant's fencing token. */
  readonly lacksFencingToken: boolean;
}

/** A process that is recovering a server, or is admitting founders. */
export interface Recoverer {
  /** The server that it recovers, or `NONE`. */
  readonly target: number;
  readonly membership: number;
  /** The set of founders that it admits. */
  readonly founders: number;
  readonly known: Vector;
  /** The sets of servers on which it has noted the target's ballot, and from which it has copied. */
  readonly noted: number;
  readonly copied: number;
  readonly hasFencingToken: boolean;
  /** Whether every round from before the target's incarnation was over when the recovery began. */
  readonly hasWaited: boolean;
}

export interface VectorState {
  /** The first servers have the indices of their masters. Each replacement is appended. */
  readonly servers: readonly Server[];
  readonly clients: readonly Client[];
  readonly recoverers: readonly Recoverer[];
  readonly losses: number;
  /** Whether a quarantine has started while an earlier server of the same master was running. */
  readonly hasQuarantineBesideOld: boolean;
}

export const IDLE_CLIENT: Client = {
  phase: Phase.idle,
  voted: 0,
  counted: 0,
  known: [],
  serversAtStart: 0,
  quarantinedAtStart: 0,
  lacksFencingToken: false,
};

export const IDLE_RECOVERER: Recoverer = {
  target: NONE,
  membership: 0,
  founders: 0,
  known: [],
  noted: 0,
  copied: 0,
  hasFencingToken: false,
  hasWaited: false,
};

export const isIdle = ({ target, founders }: Recoverer): boolean => target === NONE && founders === 0;
export const isInRound = ({ phase }: Client): boolean => phase === Phase.acquiring || phase === Phase.extending;
export const holdsLock = ({ phase }: Client): boolean => phase >= Phase.holding && phase <= Phase.extended;

export const has = (set: number, index: number): boolean => (set & (1 << index)) !== 0;
export const plus = (set: number, index: number): number => set | (1 << index);

export function membersOf(set: number): readonly number[] {
  return (MEMBERS[set] ??= [0, 1, 2, 3, 4, 5, 6, 7].filter((index) => has(set, index)));
}
const MEMBERS: (readonly number[] | undefined)[] = [];

/** Merges by the higher ballot. A server's own ballot is never overwritten, so the caller names its master. */
export function merge(into: Vector, from: Vector, exceptMaster = NONE): Vector {
  if (into.length === 0) return from;
  return into.map((ballot, master) => (master === exceptMaster ? ballot : Math.max(ballot, from[master] ?? NO_BALLOT)));
}

export const serverOf = (state: VectorState, s: number): Server => state.servers[s] as Server;

export function entryOf(state: VectorState, s: number, membership: number): Entry {
  return serverOf(state, s).entries[membership] as Entry;
}

export function ballotOf(state: VectorState, s: number, membership: number): number {
  return entryOf(state, s, membership).vector[serverOf(state, s).master] ?? NO_BALLOT;
}

export function isSuperseded(state: VectorState, s: number, membership: number, known: Vector): boolean {
  return (known[serverOf(state, s).master] ?? NO_BALLOT) > ballotOf(state, s, membership);
}

/** Whether no later server has the same master. The processes cannot know this; only assumptions use it. */
export function isNewest(state: VectorState, s: number): boolean {
  return state.servers.findLastIndex(({ master }) => master === serverOf(state, s).master) === s;
}

/** Whether another server of the same master is running. */
export function hasRival(state: VectorState, s: number): boolean {
  return state.servers.some(({ master, isUp }, peer) => peer !== s && isUp && master === serverOf(state, s).master);
}

export function withServer(state: VectorState, s: number, change: Partial<Server>): VectorState {
  return { ...state, servers: state.servers.with(s, { ...serverOf(state, s), ...change }) };
}

export function withEntry(state: VectorState, s: number, membership: number, change: Partial<Entry>): VectorState {
  const entry = { ...entryOf(state, s, membership), ...change };
  return withServer(state, s, { entries: serverOf(state, s).entries.with(membership, entry) });
}

/** Merges a vector into the one that a server stores. */
export function withVector(state: VectorState, s: number, membership: number, known: Vector): VectorState {
  const vector = merge(entryOf(state, s, membership).vector, known, serverOf(state, s).master);
  return withEntry(state, s, membership, { vector });
}

export function withClient(state: VectorState, c: number, change: Partial<Client>): VectorState {
  return { ...state, clients: state.clients.with(c, { ...(state.clients[c] as Client), ...change }) };
}

export function withRecoverer(state: VectorState, r: number, change: Partial<Recoverer>): VectorState {
  return { ...state, recoverers: state.recoverers.with(r, { ...(state.recoverers[r] as Recoverer), ...change }) };
}

/** Identifies a state. The recoverers are interchangeable, so their order is ignored. */
export function keyOf({ servers, clients, recoverers, losses, hasQuarantineBesideOld }: VectorState): string {
  const codes = [servers.length, losses, Number(hasQuarantineBesideOld)];
  for (const { master, isUp, isPromoted, locks, hasFencingToken, isQuarantined, entries } of servers) {
    codes.push(master, pack(isUp, isPromoted, hasFencingToken, isQuarantined), ...locks);
    for (const { vector, isAdmitted, isCopied, founders } of entries) {
      codes.push(pack(isAdmitted, isCopied), founders, ...vector);
    }
  }
  for (const { phase, voted, counted, known, serversAtStart, quarantinedAtStart, lacksFencingToken } of clients) {
    codes.push(phase, voted, counted, serversAtStart, quarantinedAtStart, pack(lacksFencingToken));
    codes.push(known.length, ...known);
  }
  for (const recovererCodes of recoverers.map(codesOf).sort()) codes.push(...recovererCodes);
  return String.fromCharCode(...codes);
}

function codesOf({ target, membership, founders, known, noted, copied, ...flags }: Recoverer): readonly number[] {
  const packed = pack(flags.hasFencingToken, flags.hasWaited);
  return [target - NONE, membership, founders, noted, copied, packed, known.length, ...known];
}

function pack(a: boolean, b = false, c = false, d = false): number {
  return Number(a) + 2 * Number(b) + 4 * Number(c) + 8 * Number(d);
}

/** A server's name in a trace: A is the first server of master 0, and A3 is a later one with the index 3. */
export function nameOf(state: VectorState, s: number): string {
  const { master } = serverOf(state, s);
  return String.fromCharCode(65 + master) + (s === master ? '' : s);
}

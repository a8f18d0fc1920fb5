/**
 * Finds the async functions that are awaiting the current call. No API tells that, so it is read from a stack trace.
 * This is how DEADLOCK is detected, and how a drain recognizes the calls of a holder.
 */
import { runInNewContext } from 'node:vm';
import { ShortLivedMap } from './ShortLivedMap';

/**
 * Something that a stack trace identifies by the `name` of its `run`, which is an async function or a prototype of
 * some.
 */
interface Named {
  readonly run: object;
}

/** Candidates, or smaller groups, whose `run` inherits its name from that of the group. */
interface Group<Candidate> extends Named {
  readonly members: Set<Candidate | Group<Candidate>>;
  /** 1 for a group of candidates, 2 for a group of such groups, and so on. */
  readonly height: number;
}

function isGroup<Candidate extends Named>(member: Candidate | Group<Candidate>): member is Group<Candidate> {
  return 'members' in member;
}

/** A candidate whose function is awaiting the current call. */
export interface Awaiter<Candidate> {
  readonly candidate: Candidate;
  /** The location of the code that awaits the candidate in turn, or null if the trace does not show it. */
  readonly awaitedAt: string | null;
}

/** Renaming this many functions costs about as much as the further trace that another level of groups needs. */
const GROUP_SIZE = 16;

/**
 * Finds out which of some running async functions, the *candidates*, are awaiting the current call.
 *
 * V8's async stack trace lists those functions, but only by name. So they get unique names for the moment in which a
 * trace is taken. The names cannot stay, because an error tracker groups errors by their stack, and would split the
 * application's reports.
 *
 * Renaming thousands of candidates for each of thousands of calls would block the event loop for seconds. V8 also finds
 * a name that a function inherits, so the candidates are arranged in a tree of prototypes, in which one renaming marks
 * a whole group. A search takes one trace for each level, and descends only into the groups that the trace shows.
 * For example, 48 candidates form the groups A, B and C. The search names the three prototypes, and its trace shows a
 * function that has inherited the name of B. It then names the 16 members of B, and a second trace shows which it is.
 *
 * The trace ends at a plain callback, such as that of a timer or a task queue, at a promise with several consumers, and
 * at code that was compiled to generators. The search can therefore miss a candidate that is waiting, but it never
 * reports one that is not.
 */
export class AwaiterSearch<Candidate extends Named> {
  /**
   * The candidates and groups that are in no group. Only a search forms groups, so that most candidates never join one.
   */
  readonly #roots = new ShortLivedMap<Candidate | Group<Candidate>, null>();
  readonly #groups = new Map<Candidate | Group<Candidate>, Group<Candidate>>();

  /** @param name what the application's stack traces call a candidate's function after a search */
  constructor(private readonly name: string) {}

  /** @param candidate has a function object of its own */
  add(candidate: Candidate): void {
    this.#roots.set(candidate, null);
  }

  delete(member: Candidate | Group<Candidate>): void {
    if (this.#roots.delete(member)) return;
    const group = this.#groups.get(member);
    this.#groups.delete(member);
    group?.members.delete(member);
    if (group?.members.size === 0) this.delete(group);
  }

  list(): readonly Candidate[] {
    return [...this.#roots.keys(), ...this.#groups.keys()].filter((member): member is Candidate => !isGroup(member));
  }

  /**
   * Lists the candidates that are awaiting the current call, innermost first. The caller must await the result.
   *
   * @param among the only candidates to consider, or null for all. Each is renamed, so a long list is slower than null
   */
  async find(among: readonly Candidate[] | null): Promise<readonly Awaiter<Candidate>[]> {
    if ((among?.length ?? this.#roots.size) === 0) return [];
    // An async function that returns a promise without awaiting it is linked to that promise only two microtasks later.
    // A trace that is taken earlier ends at such a function.
    await Promise.resolve();
    await Promise.resolve();
    let members: readonly (Candidate | Group<Candidate>)[] = among ?? this.#groupRoots();
    for (;;) {
      let trace: string;
      members.forEach(({ run }, index) => rename(run, `redlock:${index}:`));
      try {
        trace = completeTrace();
      } finally {
        for (const member of members) this.#resetName(member);
      }
      const found = findInTrace(trace, members);
      if (!found.some(({ candidate }) => isGroup(candidate))) return found as readonly Awaiter<Candidate>[];
      const shown = [...new Set(found.map(({ candidate }) => candidate))];
      members = shown.flatMap((member) => (isGroup(member) ? [...member.members] : [member]));
    }
  }

  #resetName(member: Candidate | Group<Candidate>): void {
    if (this.#groups.has(member)) Reflect.deleteProperty(member.run, 'name');
    else rename(member.run, this.name);
  }

  /** Returns the roots, after grouping them until fewer than {@link GROUP_SIZE} of each height are left. */
  #groupRoots(): readonly (Candidate | Group<Candidate>)[] {
    for (let height = 0; ; height += 1) {
      const roots = [...this.#roots.keys()];
      const peers = roots.filter((root) => (isGroup(root) ? root.height : 0) === height);
      if (peers.length < GROUP_SIZE) return roots;
      while (peers.length >= GROUP_SIZE)
        this.#addGroup({ run: {}, members: new Set(peers.splice(-GROUP_SIZE)), height: height + 1 });
    }
  }

  #addGroup(group: Group<Candidate>): void {
    this.#roots.set(group, null);
    this.#resetName(group);
    for (const member of group.members) {
      this.#roots.delete(member);
      this.#groups.set(member, group);
      this.#resetName(member);
      Object.setPrototypeOf(member.run, group.run);
    }
  }
}

function rename(target: object, name: string): void {
  Object.defineProperty(target, 'name', { value: name, configurable: true });
}

/** @param members were named after their index while the trace was taken */
function findInTrace<Member>(trace: string, members: readonly Member[]): readonly Awaiter<Member>[] {
  const frames = trace.includes('redlock:') ? trace.split('\n') : [];
  return frames.flatMap((frame, position) => {
    const candidate = members[Number(/redlock:(\d+):/.exec(frame)?.[1])];
    return candidate === undefined ? [] : [{ candidate, awaitedAt: firstLocationAfter(frames, position) }];
  });
}

/** Skips the frames of built-in functions such as `Promise.all`, which have no line and column. */
function firstLocationAfter(frames: readonly string[], position: number): string | null {
  for (let next = position + 1; next < frames.length; next += 1) {
    const frame = frames[next] ?? '';
    if (/:\d+:\d+\)?$/.test(frame)) return frame.trim().replace(/^at (async )?/, '');
  }
  return null;
}

let traceInOtherRealm: (() => unknown) | undefined;

/**
 * A stack trace without a limit on its length. It runs the application's `Error.prepareStackTrace`, which may throw.
 */
function completeTrace(): string {
  const { stackTraceLimit } = Error;
  if (!Reflect.set(Error, 'stackTraceLimit', Infinity)) {
    // Under --frozen-intrinsics, the limit of ten frames would hide most callers. A new realm has an `Error` of its
    // own.
    traceInOtherRealm ??= runInNewContext('Error.stackTraceLimit = Infinity; () => new Error().stack') as () => unknown;
    return String(traceInOtherRealm());
  }
  try {
    return String(new Error().stack);
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

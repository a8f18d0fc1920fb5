/**
 * Everything that the library learns from stack traces. No API answers these two questions, and released behavior depends on
 * both:
 *
 * - Which async functions are awaiting the current call? This is how DEADLOCK is detected, and how a drain recognizes the
 *   calls of a holder.
 * - Is `AbortSignal.any` reading a signal? Firing the signal at that moment would crash Node.js.
 */
import { runInNewContext } from 'node:vm';

type AsyncFunction = () => Promise<unknown>;

/** A candidate whose function is awaiting the current call. */
export interface Awaiter<Candidate> {
  readonly candidate: Candidate;
  /** The location of the code that awaits the candidate in turn, or null if the trace does not show it. */
  readonly awaitedAt: string | null;
}

/** With more candidates than this, renaming them costs more than a first trace that may rule them all out. */
const MAX_RENAMED_UNCHECKED = 32;

/**
 * Finds the candidates whose `run` function is awaiting the current call, innermost first. The caller must await the result.
 *
 * V8's async stack trace lists those functions, but only by name. So each candidate is given a unique name for the moment in
 * which the trace is taken.
 *
 * The trace ends at a plain callback, such as that of a timer or a task queue, at a promise with several consumers, and at code
 * that was compiled to generators. The search can therefore miss a candidate that is waiting, but it never reports one that is
 * not.
 *
 * @param candidates each has a function object of its own, and all of these have the same name
 */
export async function findAwaiters<Candidate extends { readonly run: AsyncFunction }>(
  candidates: readonly Candidate[],
): Promise<readonly Awaiter<Candidate>[]> {
  const name = candidates[0]?.run.name;
  if (name === undefined) return [];
  // An async function that returns a promise without awaiting it is linked to that promise only two microtasks later. A trace
  // that is taken earlier ends at such a function.
  await Promise.resolve();
  await Promise.resolve();
  if (candidates.length > MAX_RENAMED_UNCHECKED && !completeTrace().includes(name)) return [];

  let frames: readonly string[];
  candidates.forEach(({ run }, index) => rename(run, `redlock:${index}:`));
  try {
    frames = completeTrace().split('\n');
  } finally {
    // An error tracker groups errors by their stack, so names that stayed unique would split the application's reports.
    for (const { run } of candidates) rename(run, name);
  }
  return frames.flatMap((frame, position) => {
    const candidate = candidates[Number(/redlock:(\d+):/.exec(frame)?.[1])];
    return candidate === undefined ? [] : [{ candidate, awaitedAt: firstLocationIn(frames.slice(position + 1)) }];
  });
}

/** Whether Node's `AbortSignal.any` is among the nearest callers. */
export function isCalledByAbortSignalAny(): boolean {
  return /AbortSignal\.any \(node:/.test(new Error().stack ?? '');
}

function rename(target: AsyncFunction, name: string): void {
  Object.defineProperty(target, 'name', { value: name });
}

/** Skips the frames of built-in functions such as `Promise.all`, which have no line and column. */
function firstLocationIn(frames: readonly string[]): string | null {
  const frame = frames.find((text) => /:\d+:\d+\)?$/.test(text));
  return frame?.trim().replace(/^at (async )?/, '') ?? null;
}

let traceInOtherRealm: (() => unknown) | undefined;

/** A stack trace without a limit on its length. It runs the application's `Error.prepareStackTrace`, which may throw. */
function completeTrace(): string {
  const { stackTraceLimit } = Error;
  if (!Reflect.set(Error, 'stackTraceLimit', Infinity)) {
    // Under --frozen-intrinsics, the limit of ten frames would hide most callers. A new realm has an `Error` of its own.
    traceInOtherRealm ??= runInNewContext('Error.stackTraceLimit = Infinity; () => new Error().stack') as () => unknown;
    return String(traceInOtherRealm());
  }
  try {
    return String(new Error().stack);
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

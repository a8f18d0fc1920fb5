/** Counts the work of the library in a bundled program, which must run with `--jitless`. */
import { readFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';

/** How many functions and blocks of the library ran, by source file. Loops inside built-in functions do not show. */
export type Work = Readonly<Record<string, number>>;

/** The in-memory master, and the parser that it runs on every reader's token. It stands in for Redis, whose work is not ours. */
const MASTER_SOURCES = /^lib\/(memory\/|protocol\/lockKinds)/;

export const inspector = new Session();

/** The source files in this bundle, the last one first. esbuild starts each with a comment. */
const sources = [...readFileSync(__filename, 'utf8').matchAll(/^\/\/ (\S+\.[cm]?[jt]s)$/gm)].reverse();

export async function startCountingWork(): Promise<void> {
  inspector.connect();
  await inspector.post('Profiler.enable');
  await inspector.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
}

/** Returns the work since the previous call. */
export async function takeWork(): Promise<Work> {
  const { result } = await inspector.post('Profiler.takePreciseCoverage');
  const work: Record<string, number> = {};
  for (const { ranges } of result.find(({ url }) => url.endsWith(__filename))?.functions ?? []) {
    const file = sources.find(({ index }) => index <= (ranges[0]?.startOffset ?? 0))?.[1] ?? '';
    if (!file.startsWith('lib/') || MASTER_SOURCES.test(file)) continue;
    for (const { count } of ranges) work[file] = (work[file] ?? 0) + count;
  }
  return work;
}

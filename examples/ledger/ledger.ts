/**
 * The ledger, which is the file that the demo's workers share: how a line is appended, and how the result is checked.
 */
import { readFile, rename, writeFile } from 'node:fs/promises';

/**
 * One line of the ledger: its overall number, its writer, and its number among that writer's lines. Both start at 1.
 */
export interface Entry {
  readonly number: number;
  readonly worker: string;
  readonly line: number;
}

/** The lines that the workers have to write. */
export interface Assignment {
  readonly workers: readonly string[];
  /** The number of lines per worker. */
  readonly lines: number;
}

/**
 * A defect that cannot occur if only one worker writes at a time. `position` is the line in the file, starting at 1.
 */
export type Defect =
  /** The line is missing, because another worker overwrote it. */
  | { readonly kind: 'lost'; readonly worker: string; readonly line: number }
  | { readonly kind: 'duplicate'; readonly position: number; readonly worker: string; readonly line: number }
  /** The line's number does not follow that of the previous line. */
  | { readonly kind: 'misnumbered'; readonly position: number }
  /** A later line of the same worker comes before this one. */
  | { readonly kind: 'overtaken'; readonly position: number }
  /** No worker was supposed to write this line. */
  | { readonly kind: 'foreign'; readonly position: number; readonly text: string };

/** The result of the check. */
export interface Verdict {
  /** The number of lines in the ledger. */
  readonly lines: number;
  /** Empty if the ledger is complete and in order. */
  readonly defects: readonly Defect[];
}

/**
 * Appends one line with the next number. Like most programs that change shared data, it reads, modifies and writes. If
 * two workers do this at the same time, the later write erases the other worker's line. Only the lock prevents that.
 *
 * The ledger has no fencing, so a worker that is paused for longer than the TTL could still erase a line. The demo pauses
 * only masters. See ../fencing for resources that are safe from a paused holder too.
 */
export async function append(ledger: string, worker: string, line: number): Promise<void> {
  const text = await readFile(ledger, 'utf8');
  const last = parse(text.slice(text.lastIndexOf('\n', text.length - 2) + 1, -1));
  const number = (last?.number ?? 0) + 1;
  // The rename is atomic, so only whole lines can be lost, and the check can count them.
  const draft = `${ledger}.${worker}`;
  await writeFile(draft, `${text}${number} ${worker} ${line}\n`);
  await rename(draft, ledger);
}

/** Checks a ledger, using nothing but its text. */
export function checkLedger(text: string, { workers, lines }: Assignment): Verdict {
  const written = text.split('\n');
  // The text after the last line break is either empty or an unfinished line.
  if (written.at(-1) === '') written.pop();
  const defects: Defect[] = [];
  const seen = new Map(workers.map((worker) => [worker, new Set<number>()]));
  let number = 0;
  for (const [index, content] of written.entries()) {
    const position = index + 1;
    const entry = parse(content);
    const workerLines = entry && seen.get(entry.worker);
    if (!entry || !workerLines || entry.line < 1 || entry.line > lines) {
      defects.push({ kind: 'foreign', position, text: content });
      continue;
    }
    if (entry.number !== number + 1) defects.push({ kind: 'misnumbered', position });
    number = entry.number;
    if (workerLines.has(entry.line))
      defects.push({ kind: 'duplicate', position, worker: entry.worker, line: entry.line });
    else if (entry.line < Math.max(0, ...workerLines)) defects.push({ kind: 'overtaken', position });
    workerLines.add(entry.line);
  }
  for (const [worker, workerLines] of seen) {
    for (let line = 1; line <= lines; line++) if (!workerLines.has(line)) defects.push({ kind: 'lost', worker, line });
  }
  return { lines: written.length, defects };
}

function parse(content: string): Entry | null {
  const [, number, worker, line] = /^(\d+) (\S+) (\d+)$/.exec(content) ?? [];
  if (number === undefined || worker === undefined || line === undefined) return null;
  return { number: Number(number), worker, line: Number(line) };
}

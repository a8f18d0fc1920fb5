import { spawn } from 'node:child_process';
import { writeSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { printable } from '../observe/logging';

/** More lines are dropped while nobody reads them. */
const MOST_WAITING = 100;

/** How long the last lines may take, in ms. Nobody may read them any more, as after Ctrl+S. */
const LAST_MS = 5_000;

const waiting: string[] = [];
let dropped = 0;
/** Fulfilled when all lines are written or dropped. */
let written: Promise<void> | null = null;
const isOver = new AbortController();

/**
 * Prints a line to stderr, and does not wait for it. A write may wait for its reader for hours. In this process it would
 * stop the renewal of a lock, and `process.stderr` would change the pipe for all programs that share it. So another
 * process writes.
 */
export function say(message: string): void {
  if (waiting.length < MOST_WAITING) waiting.push(printable(message));
  else dropped += 1;
  written ??= writeAll();
}

/** To be awaited before the process ends. */
export async function allSaid(): Promise<void> {
  await Promise.race([written, pause(LAST_MS, null, { ref: false })]);
  isOver.abort();
}

async function writeAll(): Promise<void> {
  do {
    for (let message = waiting.shift(); message !== undefined; message = waiting.shift()) {
      if (!(await write(`redlock: ${message}\n`))) dropped += 1;
    }
    const lost = dropped;
    if (lost > 0 && (await write(`redlock: ${lost} ${lost === 1 ? 'line' : 'lines'} could not be written\n`)))
      dropped -= lost;
  } while (waiting.length > 0);
  written = null;
}

/** @returns whether somebody has the text now. */
function write(text: string): Promise<boolean> {
  return new Promise((resolve) => {
    // In a session of its own. A signal for this process would end it before it has written.
    const options = { detached: true, env: { PATH: process.env['PATH'] }, signal: isOver.signal, killSignal: 9 };
    const writer = spawn('cat', { ...options, stdio: ['pipe', 2, 'ignore'] });
    writer.once('exit', (code) => resolve(code === 0));
    writer.once('error', () => resolve(isOver.signal.aborted || writeHere(text)));
    writer.stdin?.on('error', () => {}).end(text);
  });
}

/** For containers without the program `cat`. */
function writeHere(text: string): boolean {
  try {
    return writeSync(2, text) > 0;
  } catch {
    return false;
  }
}

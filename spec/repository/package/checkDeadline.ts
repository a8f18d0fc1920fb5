/** Stops stuckService.mjs, because each runtime has its own way to abort a signal, to stop a child and to exit. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import type { Master } from '../../support/Master';
import { onProcessExit } from '../../support/onProcessExit';

const TIMEOUT_MS = 60_000;

/** The second parameter is the command that starts the runtime. */
export async function checkDeadline(
  cwd: string,
  [command = '', ...args]: readonly string[],
  masters: readonly Master[],
): Promise<void> {
  const service = spawn(command, [...args, 'stuckService.mjs', ...masters.map(({ uri }) => uri)], {
    cwd,
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  const unhook = onProcessExit(() => void service.kill('SIGKILL'));
  const ended = Promise.all([text(service.stderr), once(service, 'close')]).finally(unhook);
  const lines: string[] = [];
  for await (const line of createInterface({ input: service.stdout })) {
    lines.push(line);
    if (line === 'working') service.kill('SIGTERM');
  }
  const [errors] = await ended;
  const counts = await Promise.all(masters.map((each) => each.command('EXISTS', 'deadline/export', 'deadline/silent')));

  assert.deepEqual(lines, ['working'], `the deadline has not stopped the child process\n${errors}`);
  assert.equal(service.exitCode, 1, `the exit code at the deadline is ${service.exitCode}\n${errors}`);
  assert(counts.filter((count) => count === 2).length > masters.length / 2, 'a listener has released a lock');
}

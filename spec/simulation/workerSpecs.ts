/** Helpers for the specs that run simulations. The specs are spread over several files so that they run in parallel. */

import { expect } from 'chai';
import { runWorker, type WorkerMessage } from './runWorker';
import type { Mix } from './schedule/randomSchedules';

/** Simulations are CPU-bound, and the machine may be busy. */
export const SIMULATION_TIMEOUT_MS = 600_000;

/** Runs a task of `worker.ts`, asserts that the worker exits cleanly, and returns its messages. */
export async function runTask(...task: readonly string[]): Promise<readonly WorkerMessage[]> {
  const messages: WorkerMessage[] = [];
  expect(await runWorker(task, (message) => messages.push(message))).to.equal(0);
  return messages;
}

/**
 * Defines a test that runs the first `seeds` random schedules of a mix. `npm run soak` runs many more.
 *
 * @param topic what a third of the schedules must reach, or the mix would pass without testing it
 */
export function itSurvivesMix(mix: Mix, seeds: number, topic?: string): void {
  it(`keeps its guarantees in ${seeds} schedules with random faults: ${mix}`, async () => {
    const messages = await runTask('search', '1', String(seeds), mix);
    const violations = messages.flatMap((message) => (message.kind === 'violation' ? [message.violation] : []));
    expect(violations.join('\n')).to.equal('');
    expect(messages.at(-1)).to.include({ kind: 'progress', seeds });
    if (topic !== undefined)
      expect(messages.at(-1))
        .to.have.property('topics')
        .with.property(topic)
        .above(seeds / 3);
  });
}

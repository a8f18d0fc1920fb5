/** Reads the scores by which masters order their wait queues. */
import type { Master } from '../../support/Master';
import { until } from '../../support/until';

/** The score of the first waiter in a queue, in microseconds, or NaN if there is none. */
export async function firstScoreOn(master: Pick<Master, 'command'>, queue: string): Promise<number> {
  const reply = await master.command('ZRANGE', queue, 0, 0, 'WITHSCORES');
  return Number((reply as readonly unknown[]).flat()[1]);
}

/** Resolves when all masters have a waiter with the same score. An attempt does not reach them all at the same moment. */
export function untilSameScore(readScores: () => Promise<readonly number[]>): Promise<void> {
  return until(async () => (await readScores()).every((score, _, [first]) => score === first), 'the scores are equal');
}

/**
 * The share of its calls that a fleet must serve. Any change in timing draws other random numbers, which can move a single
 * cell by dozens of percentage points. So a floor applies to the mean of a group of cells.
 */

import { expect } from 'chai';
import { type Cell, REPEATING_CELLS } from './cells';
import type { Percents } from './results';

const isRepeating = (cell: Cell): boolean => REPEATING_CELLS.includes(cell);

const isPlain = (cell: Cell, ...kinds: readonly Cell['event']['kind'][]): boolean =>
  cell.variant === undefined && !isRepeating(cell) && kinds.includes(cell.event.kind);

const isStalling = ({ event }: Cell): boolean => event.kind === 'repeated stall';

const hasShortTtl = ({ variant }: Cell): boolean => variant === 'a TTL of 2 s';

const hasBacklog = ({ variant }: Cell): boolean => variant === 'a backlog of one process';

const isUnusual = (cell: Cell): boolean =>
  cell.variant !== undefined && cell.masters > 1 && !hasShortTtl(cell) && !hasBacklog(cell);

/** The floors are percentages of the judged calls, and of all calls from the start of the event. */
export type Group = readonly [
  name: string,
  judgedFloor: number,
  overallFloor: number,
  includes: (cell: Cell) => boolean,
];

export const GROUPS: readonly Group[] = [
  ['a hang or a stop at up to 40%', 99.5, 80, (cell) => isPlain(cell, 'hang', 'stop') && cell.loadPercent <= 40],
  ['a hang or a stop at 60%', 99, 83, (cell) => isPlain(cell, 'hang', 'stop') && cell.loadPercent > 40],
  ['a spike', 95, 72, (cell) => isPlain(cell, 'spike')],
  ['a slow holder', 97, 95, (cell) => isPlain(cell, 'slow holder')],
  ['an event with an unusual workload', 92, 70, isUnusual],
  ['an event among locks with a short TTL', 99, 50, hasShortTtl],
  ['an event among 20 processes', 99, 82, ({ variant }) => variant === '20 processes'],
  ['an event among callers that repeat single attempts', 99, 90, isRepeating],
  ['a hang that meets a backlog of one process', 100, 100, hasBacklog],
  ['the stalls of a busy master', 90, 90, (cell) => isStalling(cell) && cell.loadPercent > 0],
  ['the stalls of an idle master', 100, 100, (cell) => isStalling(cell) && cell.loadPercent === 0],
  ['the start of a steady delay', 100, 78, (cell) => isPlain(cell, 'steady delay')],
  ['the start of a loop of slow commands', 85, 70, (cell) => isPlain(cell, 'loop of commands')],
];

/** In these groups, chance alone can take the mean of one seed below a floor that the mean of all seeds keeps. */
export const needsAllSeeds = (cell: Cell): boolean => isPlain(cell, 'spike', 'loop of commands');

const meanOf = (percents: readonly number[]): number => percents.reduce((sum, each) => sum + each) / percents.length;

export function expectFloors([, judgedFloor, overallFloor]: Group, percents: readonly Percents[]): void {
  expect(meanOf(percents.flatMap(({ judged }) => judged)), '% of the judged calls').to.be.at.least(judgedFloor);
  expect(meanOf(percents.flatMap(({ overall }) => overall)), '% of all calls').to.be.at.least(overallFloor);
}

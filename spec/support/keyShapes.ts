import type { Random } from './Random';

/** Chooses the keys of the call with this index in a burst. */
export type KeyShape = (index: number, random: Random) => string[];

const ACCOUNTS = Array.from({ length: 20 }, (_, index) => `accounts/${index}`);

/** The ways in which the calls of a burst can contend. A payment's own key sorts before or after the shared one. */
export const KEY_SHAPES = {
  'one key': () => ['shop'],
  payments: (index, random) => ['shop', `${random.pick(['customers', 'users'])}/${index}`],
  transfers: (_, random) => [...random.sample(ACCOUNTS, 2)],
  'one key, alone or in a list': (index, random) => (random.chance(0.5) ? ['shop'] : ['shop', `users/${index}`]),
} as const satisfies Record<string, KeyShape>;

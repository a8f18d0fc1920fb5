import { kindOf } from '../protocol/lockKind';
import { KEPT, markOf } from '../protocol/lockValue';

/** A token that has a key. A key that is kept for a waiter has {@link KEPT} and its name in place of one. */
export interface Holder {
  readonly token: string;
  readonly endsMs: number;
}

export const isKept = ({ token }: Holder): boolean => token.startsWith(KEPT);

export const isReader = (one: Holder): boolean => !isKept(one) && kindOf(one.token) === 'reader';

export function placesOf(token: string): number | null {
  const kind = kindOf(token);
  return typeof kind === 'number' ? kind : null;
}

function holdersOf(held: readonly Holder[]): string {
  const marks = held.map(({ token }) => markOf(token));
  if (held.every(isKept)) return KEPT;
  return held.length > 1 ? `${held.length} ${marks.reduce((sum, mark) => sum + parseInt(mark, 16), 0)}` : marks.join();
}

/** The end of a refusal, unless there is just one holder: see `Taken.sharers`. It takes the holders of each key. */
export function sharersIn(...keys: readonly (readonly Holder[])[]): readonly unknown[] {
  const areSeveral = keys.length > 1 || keys.some((held) => held.length > 1 || held.some(isKept));
  return areSeveral ? [null, null, keys.map(holdersOf).join()] : [];
}

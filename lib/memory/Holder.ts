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

function nameReaders(held: readonly Holder[]): string {
  return `${held.length} ${held.reduce((sum, { token }) => sum + parseInt(markOf(token), 16), 0)}`;
}

/**
 * The end of a refusal, unless there is just one holder: see `Taken.sharers`.
 *
 * @param keys the holders of each key
 * @param taken the key that the caller waits for
 */
export function sharersIn(keys: readonly (readonly Holder[])[], taken = 0): readonly unknown[] {
  if (keys.length === 1 && keys.every((held) => held.length < 2 && !held.some(isKept))) return [];
  const names = keys.map((held, at) => {
    if (held.some(isKept)) return KEPT;
    return at === taken && held.length > 1 ? nameReaders(held) : markOf(held[0]?.token ?? '');
  });
  return [null, null, names.join()];
}

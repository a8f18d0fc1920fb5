import { MIN_INDEXED_LIST_LENGTH } from '../../../lib/protocol/constants';

/** Caches the results, because every new connection loads the scripts again. */
const known = new Map<string, string>();

/** Lowers a script's threshold for the reader index, so that just two readers exercise the indexed code path. */
export function withShortIndexes(source: string): string {
  const short =
    known.get(source) ?? source.replaceAll(new RegExp(`(?<=< |>= )${MIN_INDEXED_LIST_LENGTH}\\b`, 'g'), '130');
  known.set(source, short);
  return short;
}

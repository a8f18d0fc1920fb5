import type { Voter } from '../../../lib/quorum/Incarnations';

/** Masters with these addresses, as far as `Votes` needs them. */
export function votersAt(addresses: readonly string[]): readonly Voter[] {
  return addresses.map((address) => ({ address, incarnationCount: 0 }));
}

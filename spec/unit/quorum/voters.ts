import { KnownIncarnation } from '../../../lib/master/KnownIncarnation';
import type { VotingMaster } from '../../../lib/quorum/Votes';

/** Masters with these addresses, as far as `Votes` needs them. */
export function votersAt(addresses: readonly string[]): readonly VotingMaster[] {
  return addresses.map((address) => ({ address, incarnation: new KnownIncarnation() }));
}

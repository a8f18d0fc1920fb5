import type { Participant } from '../../../lib/admission/Admission';

/** Masters with these addresses, as far as `Votes` needs them. */
export function votersAt(addresses: readonly string[]): readonly Participant[] {
  return addresses.map((address) => ({ address }));
}

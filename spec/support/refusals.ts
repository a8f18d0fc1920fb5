/** Refusals for the specs that use no server. */
import { decodeRefusal, type Refusal } from '../../lib/protocol/refusal';

/** A refusal of one key, which says nothing but what the fields add. */
export function refusalWith(fields: Partial<Refusal> = {}): Refusal {
  return { ...decodeRefusal(1, '', []), ...fields };
}

/** The refusal whose keys have the parts of this fingerprint, as in the replies of `acquireMulti.lua`. */
export function refusalOfKeys(fingerprint: string, fields: Partial<Refusal> = {}): Refusal {
  const parts = fingerprint.split(',');
  const awaited = parts.findIndex(Boolean) + 1;
  const listElements = parts.length > 1 ? [[], awaited] : [];
  return { ...decodeRefusal(parts.length, '', [100, 0, '', '', fingerprint, ...listElements]), ...fields };
}

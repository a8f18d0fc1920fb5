/** Detects when so many masters have lost data that held locks may be gone. */

import type { Candidate, Master } from '../../master/Master';
import { withoutDigest } from '../../master/MasterState';

/**
 * A holder normally learns of a lost lock at its next renewal, which may be far away or may never come. This tracker
 * tells the session when to verify its leases sooner. This is best effort: if too few masters reply in time, the
 * verification is not repeated, and the holder may not find out before that renewal.
 */
export class DataLossTracker {
  /** For each master, a value that changes whenever it may have lost data, as of its last admission. */
  readonly #dataIdentities = new Map<Master, string>();
  /** The masters that have lost data since the leases were last verified. */
  readonly #mastersWithLoss = new Set<Candidate>();

  /** @param toleratedLosses how many masters can lose their data without putting a held lock at risk */
  constructor(private readonly toleratedLosses: number) {}

  /** Records a loss that neither a proof nor a run id shows, as when a single master was promoted without a restart. */
  recordLoss(master: Candidate): void {
    this.#mastersWithLoss.add(master);
  }

  /** Records that a master is admitted, and returns whether held locks should be verified now. */
  recordAdmission(master: Master): boolean {
    // Without a proof, only a restart can be detected.
    const { admissionProof, server } = master;
    const dataIdentity = admissionProof === '' ? (server?.runId ?? '') : withoutDigest(admissionProof);
    const previous = this.#dataIdentities.get(master) ?? dataIdentity;
    this.#dataIdentities.set(master, dataIdentity);
    if (dataIdentity !== previous) this.#mastersWithLoss.add(master);
    if (this.#mastersWithLoss.size <= this.toleratedLosses) return false;
    this.#mastersWithLoss.clear();
    return true;
  }
}

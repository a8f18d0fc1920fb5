/** The rules of the lock protocol. A search that changes one rule shows whether the protocol needs it. */

export interface Rules {
  /** An acquire or an extension counts only if it completes within this many ticks. */
  readonly roundLimit: number;
  /** How many ticks a recoverer waits, after it detects the data loss, before it reads its sources. */
  readonly wait: number;
  /** How many other masters a recoverer reads. */
  readonly sources: number;
  /** A recoverer reads only admitted masters. */
  readonly readNeedsAdmission: boolean;
  /** Each recovery step checks that the target is in the same incarnation, and so has not lost data again. */
  readonly checksIncarnation: boolean;
  /** Each recovery step checks that the target has not been admitted in the meantime. */
  readonly checksState: boolean;
  /** Only an admitted master grants a lock, reports a lock as lost, accepts a repair, or allows an adoption. */
  readonly acquireNeedsAdmission: boolean;
  readonly lossReportNeedsAdmission: boolean;
  readonly repairNeedsAdmission: boolean;
  readonly adoptNeedsAdmission: boolean;
  /** Which lock tokens remain when a recovery finds several for the key. */
  readonly keepsTokens: 'all' | 'longest' | 'any';
  /** A master that has the holder's lock token among several abstains from an extension. It does not report a loss. */
  readonly abstainsWithSeveralTokens: boolean;
  /** Which TTL the merged lock tokens get. */
  readonly mergedTtl: 'longest' | 'shortest';
  /** A merge keeps the lock tokens that the target already has. */
  readonly mergeOnlyAdds: boolean;
  /** A process with another membership cannot admit a master for this membership. */
  readonly membershipsAreSeparate: boolean;
  /** The restart guard: a quarantine ends this many ticks after the data loss is detected. 0 disables quarantine. */
  readonly guard: number;
  /** A release goes to all masters, including those that did not grant the lock. */
  readonly releasesEverywhere: boolean;
  /** A release that a recovering master rejected is retried once the master is admitted. */
  readonly retriesRejectedRelease: boolean;
  /** Whether a lost release is retried only on masters that granted the lock, or on every master. */
  readonly retriesLostRelease: 'if granted' | 'always';
  /** After a retried release, the release is sent to all other masters again. */
  readonly retriesEverywhere: boolean;
}

/** The rules that the library follows. */
export function rulesFor(masters: number): Rules {
  return {
    roundLimit: 1,
    wait: 1,
    sources: masters - Math.floor(masters / 2),
    readNeedsAdmission: true,
    checksIncarnation: true,
    checksState: true,
    acquireNeedsAdmission: true,
    lossReportNeedsAdmission: true,
    repairNeedsAdmission: true,
    adoptNeedsAdmission: true,
    keepsTokens: 'all',
    abstainsWithSeveralTokens: true,
    mergedTtl: 'longest',
    mergeOnlyAdds: true,
    membershipsAreSeparate: true,
    guard: 0,
    releasesEverywhere: true,
    retriesRejectedRelease: true,
    retriesLostRelease: 'always',
    retriesEverywhere: true,
  };
}

import { expect } from 'chai';
import { afterCopy } from '../../../lib/admission/admissionRules';
import {
  type AdmissionFacts,
  type AdmissionPlan,
  planImmediateAdmission,
  planRecovery,
  type RecoveryFacts,
  type RecoveryPlan,
} from '../../../lib/admission/recoveryPlan';

describe('planImmediateAdmission', () => {
  const BOOTSTRAP: AdmissionFacts = {
    decision: { kind: 'admit', founders: ['A', 'B'] },
    ballot: 'A',
    wasSeenActive: false,
    arePeersUnchanged: true,
    hasCopiedFromPeers: false,
  };
  const ADMIT_FOUNDER: AdmissionPlan = { kind: 'admit', founders: ['A', 'B'] };
  const BEHIND = { kind: 'admit', founders: [afterCopy('A'), 'B'] } as const;

  const CASES: readonly (readonly [title: string, facts: Partial<AdmissionFacts>, plan: AdmissionPlan])[] = [
    ['admits a founder if two readings of the peers agree', {}, ADMIT_FOUNDER],
    ['reads again if a peer has changed during a bootstrap', { arePeersUnchanged: false }, { kind: 'read-again' }],
    [
      'admits a recorded founder of an active membership even if a peer has changed',
      { wasSeenActive: true, arePeersUnchanged: false },
      ADMIT_FOUNDER,
    ],
    ['makes a founder that is behind copy first', { decision: BEHIND }, { kind: 'copy-from-peers' }],
    ['admits that founder after the copy', { decision: BEHIND, hasCopiedFromPeers: true }, BEHIND],
    ['does not make the other founders wait for that copy', { decision: BEHIND, ballot: 'B' }, BEHIND],
    [
      'passes any other master on to a recovery',
      { decision: { kind: 'copy-locks' } },
      { kind: 'recover', reason: 'copy-locks' },
    ],
  ];
  for (const [title, facts, plan] of CASES) {
    it(title, () => expect(planImmediateAdmission({ ...BOOTSTRAP, ...facts })).to.deep.equal(plan));
  }
});

describe('planRecovery', () => {
  type Facts = RecoveryFacts<string>;
  const RESTARTED: Facts = {
    reason: 'copy-locks',
    remaining: { copyDelayMs: 0, quarantineMs: 50_000 },
    mayBeNew: false,
    reachableCount: 3,
    membershipSize: 3,
    sources: ['B', 'C'],
    isCopyOverdue: false,
    isSourceStarting: false,
    mayBeLimitedToPrefix: false,
  };
  const TOO_EARLY = { remaining: { copyDelayMs: 1, quarantineMs: 50_000 } };
  const QUARANTINE_OVER = { remaining: { copyDelayMs: -50_000, quarantineMs: 0 } };
  const ALONE = { reachableCount: 1, sources: null };

  const CASES: readonly (readonly [title: string, facts: Partial<Facts>, kind: RecoveryPlan<string>['kind']])[] = [
    ['copies our own locks at once', TOO_EARLY, 'copy'],
    [
      'makes a trial copy if that may shorten the quarantine',
      { sources: null, mayBeLimitedToPrefix: true },
      'trial-copy',
    ],
    [
      'makes no trial copy once the quarantine is over',
      { ...QUARANTINE_OVER, sources: null, mayBeLimitedToPrefix: true },
      'end-quarantine',
    ],
    [
      'waits before it copies the locks of another membership',
      { ...TOO_EARLY, reason: 'await-other-copy' },
      'await-copy-delay',
    ],
    ['copies those once the delay is over', { reason: 'await-other-copy' }, 'copy'],
    ['prefers a copy even after the quarantine', QUARANTINE_OVER, 'copy'],
    ['does not give up on a copy during the quarantine', { isCopyOverdue: true }, 'copy'],
    ['gives up on a copy that is overdue', { ...QUARANTINE_OVER, isCopyOverdue: true }, 'end-quarantine'],
    [
      'waits for a source that is about to be ready before it ends a quarantine',
      { ...QUARANTINE_OVER, sources: null, isSourceStarting: true },
      'await-sources',
    ],
    ['quarantines a master without sources', { sources: null }, 'stay-quarantined'],
    ['ends a quarantine that is over', { ...QUARANTINE_OVER, sources: null }, 'end-quarantine'],
    ['lets a quarantine run without a majority', ALONE, 'stay-quarantined'],
    ['does not end a quarantine without a majority', { ...ALONE, ...QUARANTINE_OVER }, 'await-majority'],
    ['needs a majority to judge a master that may be new', { ...ALONE, mayBeNew: true }, 'await-majority'],
    [
      'waits for another membership to expire even after the quarantine',
      { ...QUARANTINE_OVER, reason: 'await-membership-expiry', sources: null },
      'await-membership-expiry',
    ],
  ];
  for (const [title, facts, kind] of CASES) {
    it(title, () => expect(planRecovery({ ...RESTARTED, ...facts }).kind).to.equal(kind));
  }
});

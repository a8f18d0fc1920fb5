/** Deliberate faults in how a held lock stands up to waiters, a forced release, `close`, and a process that shares it. */
import { QuorumLease } from '../../lib/lease/QuorumLease';
import { leasesWithSharedToken } from '../../lib/lease/sharedTokens';
import type { DeliberateFault } from './deliberateFaults';
import { acquire, later, replace } from './faultTools';
import { patchLua } from './patchLua';
import { BUSY_KEY_CLIENTS, busyKeySteps, CROSSED_CUTS } from './schedule/heldLocks';

export const HELD_LOCK_FAULTS: readonly DeliberateFault[] = [
  {
    name: 'a repair yields to waiters',
    leadsTo: ['false loss'],
    masters: 3,
    settings: { clients: BUSY_KEY_CLIENTS, latencyMs: 5 },
    steps: busyKeySteps({ keys: ['a'] }, 3, 300),
    rewrite: patchLua(
      'lib/restoreToken.lua',
      'if not value or isReservation(value) then return true end',
      'do return not value end',
    ),
  },
  {
    name: 'a repair restores a lock that was released by force',
    leadsTo: ['revived'],
    masters: 3,
    steps: [
      acquire(0, { ttlMs: 3000, isRenewed: true }),
      ...CROSSED_CUTS,
      { afterMs: 1000, kind: 'force-release', client: 1, key: 'a' },
    ],
    rewrite: patchLua('repair.lua', ' or isRevoked(key, token)', ''),
  },
  {
    name: 'the expiry of a lease deletes a token that another process shares',
    leadsTo: ['no quorum'],
    masters: 3,
    steps: [
      { afterMs: 0, kind: 'share-lock', client: 0, to: 1, ttlMs: 4000 },
      { afterMs: 600, kind: 'hang', master: 1, ms: 1500 },
      { afterMs: 0, kind: 'hang', master: 2, ms: 1500 },
    ],
    inject: () => replace(leasesWithSharedToken, 'has', () => false),
  },
  {
    name: 'close releases the lock of a working holder',
    leadsTo: ['retained key'],
    steps: [acquire(0), { afterMs: 100, kind: 'close', client: 0, ms: 5000 }, later(1000, acquire(1))],
    inject: () =>
      replace(QuorumLease.prototype, 'interrupt', function (this: QuorumLease) {
        void this.release();
      }),
  },
];

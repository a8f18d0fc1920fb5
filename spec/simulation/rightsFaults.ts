/** The deliberate faults that show when processes have different rights. See `deliberateFaults.ts`. */
import { GuardStore } from '../../lib/admission/GuardStore';
import { LockCopier } from '../../lib/admission/LockCopier';
import { Handshake } from '../../lib/master/connection/Handshake';
import type { ScriptNeeds } from '../../lib/protocol/permissions';
import type { ServerInfo } from '../../lib/protocol/ServerInfo';
import type { DeliberateFault } from './deliberateFaults';
import { acquire, later, methodOf, replace } from './faultTools';
import { PLAIN } from './schedule/Application';
import { betweenWorkloads } from './schedule/procedures';
import { lacking, refused } from './schedule/rights';

function falsifyServer(facts: Partial<ServerInfo>): () => void {
  const refresh = methodOf(GuardStore.prototype, 'refresh');
  return replace(GuardStore.prototype, 'refresh', function (this: GuardStore, context) {
    return refresh.call(this, { ...context, server: { ...context.server, ...facts } });
  });
}

const THREE_MASTERS = { masters: 3, lacksReplicas: true, settings: { clients: 2 } } as const;
const WITHOUT_INFO = [lacking(['info']), lacking(['info']), PLAIN];

export const RIGHTS_FAULTS: readonly DeliberateFault[] = [
  {
    name: 'a substitute run ID is compared with a real one',
    leadsTo: ['unavailable'],
    ...THREE_MASTERS,
    applications: WITHOUT_INFO,
    steps: [{ afterMs: 0, kind: 'status', application: 2 }, later(6000, acquire(0))],
    inject: () => falsifyServer({ showsRestarts: true }),
  },
  {
    name: 'a process with INFO takes over the state of a server that has restarted',
    leadsTo: ['two holders', 'no quorum'],
    ...THREE_MASTERS,
    applications: WITHOUT_INFO,
    steps: [
      { afterMs: 0, kind: 'save', master: 0 },
      { afterMs: 0, kind: 'set-right', client: 0, right: 'info', isGranted: true },
      { afterMs: 0, kind: 'foreign-lock', master: 2, key: 'a', ms: 300 },
      acquire(0),
      { afterMs: 100, kind: 'restart', master: 0, ms: 1, data: 'snapshot' },
      later(1000, acquire(1)),
    ],
    inject: () => falsifyServer({ startedAtS: 0 }),
  },
  {
    name: 'a master that denies INFO votes',
    leadsTo: ['two holders'],
    ...THREE_MASTERS,
    applications: [PLAIN, refused()],
    steps: [
      { afterMs: 0, kind: 'save', master: 0 },
      { afterMs: 0, kind: 'foreign-lock', master: 2, key: 'a', ms: 300 },
      acquire(0),
      { afterMs: 100, kind: 'cut', client: 0, master: 0, ms: 3000 },
      { afterMs: 0, kind: 'restart', master: 0, ms: 1, data: 'snapshot' },
      later(1000, acquire(1)),
    ],
    inject: () => {
      const run = methodOf(Handshake.prototype, 'run');
      return replace(Handshake.prototype, 'run', function (this: Handshake, checkIdentity) {
        Object.assign(Reflect.get(this, 'needs') as ScriptNeeds, { requiresInfo: false });
        return run.call(this, checkIdentity);
      });
    },
  },
  {
    name: 'a process whose copy is denied keeps the claim',
    leadsTo: ['repeated job'],
    ...THREE_MASTERS,
    applications: [lacking(['scan'])],
    steps: betweenWorkloads(true, [{ kind: 'rolling-restart', data: 'lost', statusDelayMs: 1000 }]),
    inject: () => replace(LockCopier.prototype, 'giveUp', () => Promise.resolve()),
  },
];

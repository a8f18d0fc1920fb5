import { expect } from 'chai';
import { MasterError, type MasterErrorKind } from '../../../lib/master/errors';
import type { Master } from '../../../lib/master/Master';
import { INITIAL_LIFECYCLE, transition } from '../../../lib/master/MasterState';
import type { LockEvent } from '../../../lib/observe/LockEvent';
import type { Observer } from '../../../lib/observe/Observer';
import { StateReporter } from '../../../lib/quorum/health/StateReporter';
import { Outage } from '../../../lib/quorum/Outage';

describe('The end of a working connection', () => {
  function eventsAfter(kind: MasterErrorKind): readonly string[] {
    const events: string[] = [];
    const observer = { emit: (event: LockEvent): void => void events.push(event.kind) } as Observer;
    const ready = transition(INITIAL_LIFECYCLE, { kind: 'ready' });
    const { state } = transition(ready, { kind: 'disconnected', error: new MasterError('m', kind, 'a message') });
    new StateReporter(observer, '', new Outage([], 0)).update({ state, lastRejection: null } as Master);
    return events;
  }

  it('is not reported before the attempt to reconnect has failed', () => {
    expect([eventsAfter('unreachable'), eventsAfter('unadmitted')]).to.eql([[], []]);
  });

  it('is reported at once if the cause is a failover', () => {
    expect(eventsAfter('failover')).to.eql(['master-unavailable']);
  });
});

import { expect } from 'chai';
import { Redis } from 'ioredis';
import { stub } from 'sinon';
import type { EndpointCredentials } from '../../../lib/config/MasterEndpoint';
import { CredentialRefresher } from '../../../lib/master/connection/credentials';
import { TIMERS, useFakeTimerScope } from '../../support/fakeTimers';

describe('A provider of credentials that hangs', () => {
  const withFakeTimers = useFakeTimerScope();

  it('is not asked for every connection, but is asked again after a while', () =>
    withFakeTimers({ toFake: [...TIMERS, 'performance'] }, async (clock) => {
      const reload = stub<[], Promise<EndpointCredentials>>().returns(new Promise(() => {}));
      const refresher = new CredentialRefresher(
        new Redis({ lazyConnect: true }),
        reload,
        ({ credentials }) => credentials,
      );
      const callCounts: number[] = [];
      for (let connection = 0; connection < 3; connection += 1) {
        refresher.markStale();
        void refresher.refresh(500);
        callCounts.push(reload.callCount);
        await clock.tickAsync(6_000);
      }

      expect(callCounts).to.eql([1, 1, 2]);
    }));
});

import { expect } from 'chai';
import { type SinonFakeTimers, useFakeTimers } from 'sinon';
import { nextTick, TIMERS } from '../../support/fakeTimers';
import { masterError, StubbedMaster } from './StubbedMaster';

describe('A script that was in flight when an earlier command timed out', () => {
  let clock: SinonFakeTimers;
  let stubbed: StubbedMaster;

  beforeEach(() => {
    clock = useFakeTimers({ toFake: [...TIMERS, 'performance'] });
    stubbed = new StubbedMaster();
  });
  afterEach(async () => {
    await stubbed.master.close();
    clock.restore();
  });

  async function voteDuringTimeout(): Promise<unknown> {
    // Only a reconnection shows whether the server allows CLIENT KILL.
    await stubbed.connect();
    stubbed.master.reconnect(masterError('unreachable'));
    await stubbed.connect();

    stubbed.script.onFirstCall().rejects(masterError('timeout', true));
    const voting = stubbed.vote();
    stubbed.master.reconnect(masterError('timeout'));
    await nextTick();
    await stubbed.connect();
    return voting;
  }

  it('is sent again on the next connection', async () => {
    expect([await voteDuringTimeout(), stubbed.script.callCount]).to.eql([1, 2]);
  });

  it('is not sent again if CLIENT KILL is denied, because its first copy could still arrive', async () => {
    stubbed.command.withArgs('CLIENT', 'KILL').rejects(masterError('no-permission'));

    expect([await voteDuringTimeout(), stubbed.script.callCount]).to.eql(['timeout', 1]);
  });
});

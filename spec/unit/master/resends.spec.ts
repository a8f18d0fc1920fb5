import { expect } from 'chai';
import { nextTick } from '../../support/fakeTimers';
import { masterError, TIMEOUT_MS, useStubbedMaster } from './StubbedMaster';

describe('A script whose connection is replaced', () => {
  const stubbed = useStubbedMaster();

  describe('because an earlier command has timed out', () => {
    async function voteDuringTimeout(): Promise<unknown> {
      const { script } = stubbed();
      await stubbed().connect();
      // Only a reconnection shows whether the server allows CLIENT KILL.
      await stubbed().reconnect();

      script.onFirstCall().rejects(masterError('timeout', true));
      const voting = stubbed().vote();
      stubbed().connectionOwner.onDisconnected(masterError('timeout'));
      await nextTick();
      await stubbed().connect();
      return [await voting, script.callCount];
    }

    it('is sent again on the next connection', async () => {
      expect(await voteDuringTimeout()).to.eql([1, 2]);
    });

    it('is not sent again if CLIENT KILL is denied, because its first copy could still arrive', async () => {
      stubbed().command.withArgs('CLIENT', 'KILL').rejects(masterError('no-permission'));

      expect(await voteDuringTimeout()).to.eql(['timeout', 1]);
    });

    it('is not sent again if the previous connection cannot be told from that of another client', async () => {
      for (const words of [['INFO'], ['CLIENT', 'INFO']]) {
        stubbed()
          .command.withArgs(...words)
          .rejects(masterError('no-permission'));
      }
      stubbed().command.withArgs('EVAL').resolves('assignedRunId');

      expect(await voteDuringTimeout()).to.eql(['timeout', 1]);
      expect(stubbed().command.calledWith('CLIENT', 'KILL')).to.equal(false);
    });
  });

  it('waits beyond its own timeout if it has failed just before the socket closed', async () => {
    const { script, clock } = stubbed();
    await stubbed().connect();
    script.onFirstCall().rejects(masterError('read-only'));
    const voting = stubbed().vote();
    await clock.tickAsync(1);
    stubbed().connectionOwner.onDisconnected(masterError('read-only'));
    await clock.tickAsync(1.2 * TIMEOUT_MS);
    await stubbed().connect();

    expect(await voting).to.equal(1);
  });
});

import { expect } from 'chai';
import { useFakeTimers, type SinonFakeTimers } from 'sinon';
import { ReleaseMessages } from '../../../../lib/acquire/releases/ReleaseMessages';

const [FIRST_MASTER, SECOND_MASTER] = [{}, {}];
const QUORUM = 2;

describe('Release notifications', () => {
  let clock: SinonFakeTimers;
  let messages: ReleaseMessages;
  beforeEach(() => {
    clock = useFakeTimers({ toFake: ['performance'], now: 1000 });
    messages = new ReleaseMessages();
  });
  afterEach(() => clock.restore());

  const dueInMs = (quorum = QUORUM): number => messages.nextAttemptMs(quorum) - performance.now();

  it('trigger an attempt immediately when a quorum of the masters has sent one', () => {
    expect(dueInMs()).to.equal(Infinity);
    messages.add(FIRST_MASTER, 'key');
    messages.add(SECOND_MASTER, 'key');
    expect(dueInMs()).to.equal(0);
  });

  it('trigger an attempt 3 ms after the first one if they all come from the same master', () => {
    messages.add(FIRST_MASTER, 'key');
    clock.tick(1);
    messages.add(FIRST_MASTER, 'key');
    expect(dueInMs()).to.equal(2);
  });

  it('trigger an attempt immediately if one master is a quorum', () => {
    messages.add(FIRST_MASTER, 'key');
    expect(dueInMs(1)).to.equal(0);
  });

  it('no longer count once an attempt has been made', () => {
    messages.add(FIRST_MASTER, 'key');
    messages.clear();
    expect(dueInMs()).to.equal(Infinity);
    clock.tick(5);
    messages.add(SECOND_MASTER, 'key');
    expect(dueInMs()).to.equal(3);
  });
});

import { expect } from 'chai';
import { LocalQueues } from '../../../lib/acquire/LocalQueues';
import { READER, semaphoreOf } from '../../../lib/protocol/lockKinds';
import { FakeLease } from './localWaiters';

describe('The local queues of locks with several holders', () => {
  let queues: LocalQueues;

  beforeEach(() => (queues = new LocalQueues()));
  afterEach(() => void queues.close());

  it('let a new call take the place of a holder that has expired, even before the timer of that holder fires', () => {
    const kind = semaphoreOf(2);
    const [oldest, newest] = [new FakeLease(Infinity), new FakeLease(Infinity)];
    for (const lease of [oldest, newest]) queues.join(['key'], kind).onAcquired(lease);
    oldest.expiresAtMs = -Infinity;

    expect(queues.join(['key'], kind).isContending).to.equal(true);
  });

  it('count the readers and the writers that wait for a key together', () => {
    queues.join(['key'], READER);
    queues.join(['key'], READER);
    queues.join(['key']);

    expect(queues.waitersByKeys(1)).to.eql([{ keys: ['key'], waiters: 3 }]);
  });
});

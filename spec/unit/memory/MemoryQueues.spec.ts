import { expect } from 'chai';
import { type SinonFakeTimers, useFakeTimers } from 'sinon';
import { MemoryServer } from '../../../lib/memory/MemoryServer';
import { encodeAcquire } from '../../../lib/protocol/acquire';
import { INSTANCE_ID_LENGTH, PERMIT_WAITER } from '../../../lib/protocol/constants';
import { ACQUIRE_MUTEX } from '../../../lib/protocol/lockKinds';
import { tokenFactory } from '../../../lib/protocol/token';
import { channelName } from '../../../lib/protocol/waitQueue';

const newToken = tokenFactory('spec');

describe('A wait queue on memory://', () => {
  let clock: SinonFakeTimers;
  let server: MemoryServer;
  const order = (): readonly string[] => server.queues.waitersOf('key').map(({ waiterId }) => waiterId);

  /** @param pauseMs how long the process pauses after it has encoded the attempt */
  function attempt(waiterId: string, startedMs: number, pauseMs = 0): void {
    const queueEntry = { waiterId, startedMs, sharesClock: true, queueTtlMs: 5000, reserveMs: 0, slowHolderId: '' };
    const args = encodeAcquire({ keys: ['key'], token: newToken(), ttlMs: 60_000, fencingToken: null, queueEntry });
    clock.tick(pauseMs);
    server.run(ACQUIRE_MUTEX.sha, ['key'], args);
  }

  beforeEach(() => {
    clock = useFakeTimers({ toFake: ['performance', 'Date'] });
    server = new MemoryServer();
    attempt('holder', 0);
    attempt('first', 0);
    clock.tick(1);
    attempt('second', 1);
  });
  afterEach(() => clock.restore());

  for (const pauseMs of [20, 1000]) {
    it(`keeps the position of a waiter whose retry is delayed by a pause of ${pauseMs} ms`, () => {
      attempt('first', 0, pauseMs);
      expect(order()).to.deep.equal(['first', 'second']);
    });
  }

  for (const [laterMs, waitedMs] of [
    [20, 0],
    [20, 10],
    [1000, 20],
  ] as const) {
    it(`moves an entry back when another call that has waited ${waitedMs} ms takes it over after ${laterMs} ms`, () => {
      clock.tick(laterMs);
      attempt('first', performance.now() - waitedMs);
      expect(order()).to.deep.equal(['second', 'first']);
    });
  }

  for (const [who, kind, isSubscribed, isBehind] of [
    ['two waiters for its key', '', true, true],
    ['two waiters that poll', '', false, false],
    ['two waiters for a semaphore of the same name', PERMIT_WAITER, true, false],
  ] as const) {
    it(`${isBehind ? 'counts' : 'does not count'} ${who} as being ahead of a list`, () => {
      const instanceId = '+'.padEnd(INSTANCE_ID_LENGTH, '1');
      if (isSubscribed) server.queues.subscribers.set(channelName(instanceId), () => {});
      const waiter = (name: string, startedMs: number) => ({
        waiterId: instanceId + name,
        startedMs,
        queueTtlMs: 5000,
      });
      for (const name of ['a', 'b']) server.queues.enqueue('busy', waiter(kind + name, 0));

      expect(server.queues.isBehindTwoWaiters(['busy'], null, waiter('list', 1))).to.equal(isBehind);
    });
  }

  describe('whose key has expired', () => {
    /** Lets the key expire after `first` has been silent for this long, although it is still subscribed. */
    function expireAfterSilence(silentMs: number): void {
      for (const waiterId of ['first', 'second']) server.queues.subscribers.set(channelName(waiterId), () => {});
      clock.tick(60_000 - silentMs);
      attempt('first', 0);
      clock.tick(silentMs);
    }

    it('makes a caller yield to an earlier waiter that is alive', () => {
      expireAfterSilence(4999);
      attempt('second', 1);

      expect(order()).to.deep.equal(['second']);
    });

    it('gives the key to a caller if the keep-alive of the earlier waiter has expired', () => {
      expireAfterSilence(5000);
      attempt('second', 1);

      expect(order()).to.deep.equal(['first']);
    });
  });
});

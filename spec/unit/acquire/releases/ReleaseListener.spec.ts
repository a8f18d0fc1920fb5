import { expect } from 'chai';
import { createSandbox, match, type SinonStub } from 'sinon';
import type { LocalQueues } from '../../../../lib/acquire/queues/LocalQueues';
import { ReleaseListener } from '../../../../lib/acquire/releases/ReleaseListener';
import type { RetrySchedule } from '../../../../lib/acquire/retries/RetrySchedule';
import { type LockOptions, readOptions } from '../../../../lib/config/LockOptions';
import { Section } from '../../../../lib/config/Section';
import type { Subscriber } from '../../../../lib/master/connection/Subscription';
import { permitKey, semaphoreOf } from '../../../../lib/protocol/lockKinds';
import type { MasterSet } from '../../../../lib/quorum/MasterSet';
import { joinQueue, newLocalQueues } from '../../../support/builders';
import { nextTick } from '../../../support/fakeTimers';

const NO_RESERVATION = { reserveMs: 0, slowHolderId: '', localWaitMs: 0, hasYielded: false };
const fakeSchedule = (): RetrySchedule => {
  return { budget: { startedMs: performance.now() - 500 }, maxDelayMs: 300 } as unknown as RetrySchedule;
};

/** Stands in for one master's subscription, and exposes its listener so that a spec can deliver notifications. */
class FakeSubscription {
  channel = '';
  listener: Subscriber | null = null;

  constructor(public isSubscribed: boolean) {}

  subscribe(channel: string, listener: Subscriber): void {
    this.channel = channel;
    this.listener = listener;
  }
}

describe('ReleaseListener', () => {
  const sandbox = createSandbox();
  let subscriptions: readonly FakeSubscription[];
  let queues: LocalQueues;
  let leaveWaitQueues: SinonStub;

  beforeEach(() => {
    queues = newLocalQueues(100);
    leaveWaitQueues = sandbox.stub();
  });
  afterEach(() => {
    void queues.close();
    sandbox.restore();
  });

  /** @param subscribed whether the subscription works, for each of three masters */
  function createListener(
    subscribed = [true, true, true],
    overrides: Partial<LockOptions> = {},
    masterState = 'ready',
  ): ReleaseListener {
    subscriptions = subscribed.map((isSubscribed) => new FakeSubscription(isSubscribed));
    const masters = subscriptions.map((subscription) => ({
      subscription,
      state: { kind: masterState },
      endpoint: { target: { kind: 'tcp' } },
    }));
    const rounds = { leaveWaitQueues };
    const toMastersTime = (): undefined => undefined;
    const masterSet = { masters, quorum: 2, rounds, owner: 'us', toMastersTime } as unknown as MasterSet;
    const options = { ...readOptions(Section.from({})), keyPrefix: 'app:', ...overrides };
    return new ReleaseListener(masterSet, options, queues);
  }

  it('subscribes to the same channel on every master, however many calls ask it to', () => {
    const listener = createListener();
    listener.subscribe();
    const channels = subscriptions.map(({ channel }) => channel);
    expect(channels[0]).to.match(/^redlock:free:[\w-]{12}$/);
    expect(new Set(channels).size).to.equal(1);
    listener.subscribe();
    expect(subscriptions.map(({ channel }) => channel)).to.eql(channels);
  });

  it('does not subscribe when options.notify is off', () => {
    createListener([true, true, true], { notify: false }).subscribe();
    expect(subscriptions.map(({ channel }) => channel)).to.eql(['', '', '']);
  });

  for (const [subscribed, isSubscribed, isSubscribedOnQuorum] of [
    [[true, true, false], true, true],
    [[false, true, false], true, false],
    [[false, false, false], false, false],
  ] as const) {
    const expected = isSubscribedOnQuorum ? 'all' : isSubscribed ? 'some' : 'no';
    it(`expects ${expected} notifications while ${subscribed.filter(Boolean).length} of 3 subscriptions work`, () => {
      const listener = createListener([...subscribed]);
      expect([listener.isSubscribed, listener.isSubscribedOnQuorum]).to.eql([isSubscribed, isSubscribedOnQuorum]);
    });
  }

  it('cancels the reservations of other permits once a call has acquired one', () => {
    const listener = createListener();
    listener.subscribe();
    const waiter = joinQueue(queues, ['reports'], semaphoreOf(5));
    const [first = '', second = '', third = ''] = [1, 2, 3].map((permit) => permitKey('app:reports', permit));
    const notify = (master: number, key: string): void => subscriptions[master]?.listener?.onMessage(`= us:${key}`);
    notify(0, first);
    notify(1, second);
    waiter.onAcquired({ remaining: () => Infinity, heldMs: () => 0, watchExpiry: () => {}, verify: async () => {} });
    listener.cancelOtherReservations(waiter.queue, [first]);
    notify(2, third);

    expect(leaveWaitQueues.args.map(([keys]: readonly unknown[]) => keys)).to.eql([[second], [third]]);
    expect(new Set(leaveWaitQueues.args.map(([, waiterId]: readonly unknown[]) => waiterId)).size).to.equal(1);
  });

  it('wakes the first waiter for the key that a notification names', async () => {
    createListener().subscribe();
    const woken: string[] = [];
    for (const key of ['this:one', 'other']) {
      void joinQueue(queues, [key])
        .sleep(Infinity, null)
        .then((reason) => woken.push(`${key}: ${reason}`));
    }
    subscriptions[0]?.listener?.onMessage(' us:app:this:one');
    await nextTick();
    expect(woken).to.eql(['this:one: ready']);
    expect(leaveWaitQueues.called).to.equal(false);
  });

  it('lets a waiter take any reserved permit as soon as one master has reserved a permit for it', () => {
    const listener = createListener();
    listener.subscribe();
    const { queue } = joinQueue(queues, ['reports'], semaphoreOf(5));
    const takesAnyReservation = () =>
      listener.buildQueueEntry(queue, fakeSchedule(), NO_RESERVATION, true).takesAnyReservation;
    expect(takesAnyReservation()).to.equal(false);
    subscriptions[2]?.listener?.onMessage('= us:app:reports redlock:place:2');
    expect(takesAnyReservation()).to.equal(true);
  });

  it('passes a reserved key on if its waiter has left', () => {
    createListener().subscribe();
    subscriptions[1]?.listener?.onMessage(' us:app:key');
    const [, instanceId = ''] = /^redlock:free:(.*)$/.exec(subscriptions[1]?.channel ?? '') ?? [];
    expect(leaveWaitQueues.args).to.eql([[['app:key'], `${instanceId} us`]]);
  });

  it('uses a separate waiter id for a multi-key call', () => {
    const listener = createListener();
    listener.subscribe();
    const { queue } = joinQueue(queues, ['b', 'a']);
    const entry = listener.buildQueueEntry(queue, fakeSchedule(), NO_RESERVATION, false);
    expect(entry.waiterId).to.match(/^[\w-]{24} us$/);
    queue.onJoinedWaitQueues();
    listener.leaveWaitQueues(queue, ['b', 'a']);
    expect(leaveWaitQueues.calledOnceWithExactly(match.array, entry.waiterId)).to.equal(true);
  });

  it('forgets the removals that an unavailable master has missed, once those queue entries have expired', () => {
    const now = sandbox.stub(performance, 'now').returns(0);
    const listener = createListener([true, true, false], {}, 'unavailable');
    const giveUp = (key: string): void => {
      const waiter = joinQueue(queues, [key]);
      waiter.queue.onJoinedWaitQueues();
      waiter.leave();
      listener.leaveWaitQueues(waiter.queue, [key]);
    };
    for (let order = 0; order < 100; order += 1) {
      now.returns(order * 1000);
      // A key that is used repeatedly must not keep the entries of older keys in memory.
      giveUp('popular');
      giveUp(`orders/${order}`);
    }
    // A new subscription repeats every remembered removal that has not expired. With the clock set back, none has, so
    // the calls show exactly what is still in memory.
    now.returns(0);
    leaveWaitQueues.resetHistory();
    listener.subscribe();
    subscriptions[0]?.listener?.onSubscriptionChange();

    const keys = leaveWaitQueues.args.flatMap(([names]: readonly unknown[]) => names);
    expect(keys).to.include.members(['popular', 'orders/99']).and.have.length.below(10);
  });

  it('does not leave a wait queue that it never joined', () => {
    const listener = createListener();
    listener.leaveWaitQueues(joinQueue(queues, ['key']).queue, ['key']);
    expect(leaveWaitQueues.called).to.equal(false);
  });
});

/** When a round is decided without a distant master. `Stragglers.ts` gives the reasons. */
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import type { Locker, RedisLock } from '../../../lib';
import { QuorumLock } from '../../../lib/quorum/QuorumLock';
import { Rounds } from '../../../lib/quorum/Rounds';
import { MAX_SPLIT_VOTE_ROUNDS } from '../../../lib/quorum/splitVotes';
import { Votes } from '../../../lib/quorum/Votes';
import { sleep } from '../../../lib/runtime/sleep';
import type { SimulatedServer } from '../../simulation/server/SimulatedServer';
import { codeOf } from '../../support/codeOf';
import { GUARD_MS, hasKey, useVirtualMasters } from '../../support/virtualMasters';
import { inBackground, rejectionOf } from '../../support/waiting';

const NEAR_MS = 2;
const FAR_MS = 200;
/** The virtual network changes each delay by up to half. */
const SHORTEST_FAR_MS = FAR_MS / 2;
const LONGEST_FAR_MS = 1.5 * FAR_MS;
const OPTIONS = { ttl: GUARD_MS, timeout: GUARD_MS / 5, autoRenew: false } as const;

describe('A call beside a distant master', () => {
  const masters = useVirtualMasters();
  const sandbox = createSandbox();
  afterEach(() => sandbox.restore());

  /** Opens a host that has waited for a lock before, so that its calls join the wait queues. */
  async function openHost(roundTripsMs = [NEAR_MS, NEAR_MS, FAR_MS], options: object = {}): Promise<RedisLock> {
    masters.setRoundTrips(...roundTripsMs);
    const host = masters.create({ connect_timeout: GUARD_MS, ...options }, roundTripsMs.length);
    await masters.run(host.open(null), GUARD_MS);
    await masters.advance(10 * FAR_MS);
    for (const index of roundTripsMs.keys()) occupy(masters.at(index), FAR_MS, 'busy');
    await masters.run(host.mutex('busy', OPTIONS).withLock(() => {}));
    await masters.advance(3 * FAR_MS);
    return host;
  }

  /** Gives one master a lock that the others lack. Nothing announces its end. */
  function occupy(server: SimulatedServer, forMs: number, key = 'key', holder = 'left-over'): void {
    server.keyspace.set(key, holder, server.clockMs() + forMs);
  }

  function msUntilHeld(locker: Locker): Promise<number> {
    const startedMs = performance.now();
    return locker.withLock(() => performance.now() - startedMs);
  }

  const msToGet = (locker: Locker): Promise<number> => masters.run(msUntilHeld(locker));

  /** Frees the key on the second master when the first round has ended, or has had the time to reach it. */
  function crossRelease(holder?: string): void {
    occupy(masters.at(1), GUARD_MS, 'key', holder);
    setTimeout(() => masters.at(1).keyspace.delete('key'), 3 * NEAR_MS);
  }

  for (const keys of [['key'], ['key', 'other']]) {
    it(`asks the near masters again for ${keys.join(' and ')} after it has crossed a release`, async () => {
      const host = await openHost(undefined, { retry_timeout: 5 * FAR_MS });
      crossRelease();

      expect(await msToGet(host.mutex(keys, OPTIONS))).to.be.below(SHORTEST_FAR_MS / 2);
    });
  }

  it('does the same beside a master that has just begun to hang, once it has found the lock busy', async () => {
    const host = await openHost([NEAR_MS, NEAR_MS, NEAR_MS], { retry_timeout: NEAR_MS, retry_jitter: 0 });
    masters.at(2).hang(GUARD_MS / 5);
    for (const index of [0, 1]) occupy(masters.at(index), GUARD_MS);
    const attempts = sandbox.stub(Rounds.prototype, 'acquire').callsFake(function (this: Rounds, ...args) {
      if (attempts.callCount === 2) {
        masters.at(0).keyspace.delete('key');
        crossRelease();
      }
      return attempts.wrappedMethod.apply(this, args);
    });

    expect(await msToGet(host.mutex('key', OPTIONS))).to.be.below(SHORTEST_FAR_MS);
  });

  it('does not watch the votes for a free lock if the masters are at equal distances', async () => {
    const host = await openHost([20, 20, 20]);
    const waitUntil = sandbox.spy(Votes.prototype, 'waitUntil');

    await msToGet(host.mutex('key', OPTIONS));

    expect(waitUntil.callCount).to.equal(0);
  });

  for (const [wait, timeout] of [
    ['a single attempt', 0],
    ['few retries', OPTIONS.timeout],
    ['the default wait', undefined],
  ] as const) {
    it(`asks the near masters again with ${wait}`, async () => {
      const host = await openHost(undefined, { retries: 1, retry_timeout: 5 * FAR_MS });
      crossRelease();

      expect(await msToGet(host.mutex('key', { ...OPTIONS, timeout }))).to.be.below(SHORTEST_FAR_MS / 2);
    });
  }

  it('does the same for every release that it crosses', async () => {
    const host = await openHost();

    for (let turn = 0; turn < 5; turn += 1) {
      crossRelease(`${turn} holder`);
      expect(await msToGet(host.mutex('key', OPTIONS))).to.be.below(SHORTEST_FAR_MS / 2);
      await masters.advance(LONGEST_FAR_MS);
    }
  });

  it('does not wait for it either if the near masters name different holders', async () => {
    const host = await openHost();
    occupy(masters.at(0), 5 * NEAR_MS, 'key', 'another');
    occupy(masters.at(1), 5 * NEAR_MS);

    expect(await msToGet(host.mutex('key', OPTIONS))).to.be.below(SHORTEST_FAR_MS);
  });

  it('keeps a round that the next master soon turns into a grant, with five masters as 2 + 2 + 1', async () => {
    const host = await openHost([NEAR_MS, NEAR_MS, 10, 10, FAR_MS]);
    occupy(masters.at(1), GUARD_MS);
    const rounds = sandbox.spy(Rounds.prototype, 'acquire');

    expect(await msToGet(host.mutex('key', OPTIONS))).to.be.below(20);
    expect(rounds.callCount).to.equal(1);
  });

  /** Gets each lock in turn, and returns the number of acquire rounds that each call has sent. */
  async function roundsToGet(...lockers: readonly Locker[]): Promise<readonly number[]> {
    const attempts = sandbox.spy(Rounds.prototype, 'acquire');
    const repeats = sandbox.spy(QuorumLock.prototype, 'markRetried');
    const counts: number[] = [];
    for (const locker of lockers) {
      sandbox.resetHistory();
      await msToGet(locker);
      counts.push(attempts.callCount + repeats.callCount);
    }
    return counts;
  }

  for (const holder of ['00000000', 'left-over']) {
    it(`waits for it if a near master keeps the leftover ${holder}, and remembers that for later calls`, async () => {
      const host = await openHost();
      occupy(masters.at(1), GUARD_MS, 'key', holder);
      const mutex = host.mutex('key', { ...OPTIONS, timeout: 0 });

      const [first, ...later] = await roundsToGet(mutex, mutex, mutex);

      expect(first).to.be.within(2, 7);
      expect(later).to.deep.equal([1, 1]);
    });
  }

  it('remembers the leftover of each list that shares a key with others', async () => {
    const host = await openHost();
    const items = ['item 1', 'item 2'];
    for (const item of items) occupy(masters.at(1), GUARD_MS, item, item);
    const lists = items.map((item) => host.mutex(['account', item], OPTIONS));

    expect((await roundsToGet(...lists, ...lists)).slice(items.length)).to.deep.equal([1, 1]);
  });

  it('remembers readers that are left on a near master', async () => {
    const host = await openHost();
    const { read, write } = host.readWriteLock('key', { ...OPTIONS, timeout: 0 });
    await masters.run(Promise.all([read.acquire(), read.acquire()]));
    await masters.advance(LONGEST_FAR_MS);
    for (const index of [0, 2]) masters.at(index).keyspace.delete('key');

    expect((await roundsToGet(write, write))[1]).to.equal(1);
  });

  it('lets a burst of readers in together beside a leftover', async () => {
    const host = await openHost();
    occupy(masters.at(1), GUARD_MS);
    const { read } = host.readWriteLock('key', OPTIONS);

    const waitsMs = await masters.run(Promise.all(Array.from({ length: 30 }, () => msUntilHeld(read))));

    expect(Math.max(...waitsMs)).to.be.below(2 * LONGEST_FAR_MS);
  });

  for (const [limit, nearMs] of [
    ['rounds', 0.2],
    ['time', 16],
  ] as const) {
    it(`waits for it before a split vote runs out of ${limit}, and so gets the free lock`, async () => {
      const host = await openHost([nearMs, nearMs, FAR_MS]);
      // Each round meets another holder, and has the lowest id.
      const changeHolder = (round: number): void => occupy(masters.at(1), GUARD_MS, 'key', `z${round} left over`);
      changeHolder(0);
      const repeats = sandbox.stub(QuorumLock.prototype, 'markRetried').callsFake(function (this: QuorumLock) {
        changeHolder(this.round);
        repeats.wrappedMethod.call(this);
      });
      const attempts = sandbox.spy(Rounds.prototype, 'acquire');

      expect(await masters.run(host.mutex('key', { ttl: GUARD_MS }).tryAcquire())).to.not.equal(null);
      expect(attempts.callCount, 'the tokens that the call has used').to.equal(1);
      expect(repeats.callCount).to.be.within(1, MAX_SPLIT_VOTE_ROUNDS - 1);
    });
  }

  it('gives a single attempt the time for that distance once a leftover has made a split vote need it', async () => {
    const host = await openHost([NEAR_MS, NEAR_MS, 320], { node_timeout: 10 * FAR_MS });
    const attempts = sandbox.spy(Rounds.prototype, 'acquire');
    const repeats = sandbox.stub(QuorumLock.prototype, 'markRetried').callsFake(function (this: QuorumLock) {
      // The rival on the distant master steps back after the first round that has waited for that master.
      if (performance.now() - this.createdAtMs > SHORTEST_FAR_MS) masters.at(2).keyspace.delete(this.keys[0] ?? '');
      repeats.wrappedMethod.call(this);
    });
    const keys = Array.from({ length: 10 }, (_, index) => `report/${index}`);

    for (const [index, key] of keys.entries()) {
      occupy(masters.at(1), GUARD_MS, key, `z${index} left over`);
      occupy(masters.at(2), GUARD_MS, key, 'the rival');
      expect(await masters.run(host.tryAcquireLock(null, key, GUARD_MS))).to.equal(true);
    }

    expect(attempts.callCount, 'the tokens that the calls have used').to.equal(keys.length);
  });

  it('takes its request back from it at once if others are splitting the near masters', async () => {
    const host = await openHost();
    for (const index of [0, 1]) occupy(masters.at(index), GUARD_MS, 'key', `${index} contender`);
    const releases = sandbox.spy(Rounds.prototype, 'release');

    expect(await masters.run(host.mutex('key', { ttl: GUARD_MS }).tryAcquire(), SHORTEST_FAR_MS / 2)).to.equal(null);

    expect(releases.args.map(([, , only]) => [...(only ?? [])])).to.deep.equal([[2]]);
  });

  it('waits for it if a near master is down', async () => {
    const host = await openHost();
    masters.at(1).crash();
    const rounds = sandbox.spy(Rounds.prototype, 'acquire');

    expect(await msToGet(host.mutex('key', OPTIONS))).to.be.at.least(SHORTEST_FAR_MS);
    expect(rounds.callCount).to.equal(1);
  });

  it('waits for it if its timeout has passed meanwhile, and so gets the free lock', async () => {
    const host = await openHost();
    // The leftover has the lowest id, so the call would have to defer to it.
    occupy(masters.at(1), GUARD_MS, 'key', '00000000');

    expect(await msToGet(host.mutex('key', { ...OPTIONS, timeout: NEAR_MS }))).to.be.at.least(SHORTEST_FAR_MS);
  });

  it('reports an outage if too few masters can vote, although two of them disagree', async () => {
    const host = await openHost([NEAR_MS, NEAR_MS, NEAR_MS, NEAR_MS, NEAR_MS, NEAR_MS, FAR_MS]);
    for (const index of [2, 3, 4, 5]) masters.at(index).crash();
    await masters.advance(FAR_MS);
    occupy(masters.at(1), GUARD_MS);
    const rounds = sandbox.spy(Rounds.prototype, 'acquire');

    await masters.run(rejectionOf(host.mutex('key', { ...OPTIONS, timeout: FAR_MS }).acquire()));

    expect((await rounds.firstCall.returnValue).kind).to.equal('no-quorum');
  });

  for (const [role, holder] of [
    ['won', 'zzzzzzzz'],
    ['lost', '00000000'],
  ]) {
    for (const hangMs of [0, 1000]) {
      it(`leaves nothing there after it has ${role} a split vote, if that master hangs for ${hangMs} ms`, async () => {
        const host = await openHost();
        crossRelease(holder);
        masters.at(2).hang(hangMs);

        await msToGet(host.mutex('key', OPTIONS));
        await masters.advance(GUARD_MS / 2);

        expect(masters.all.filter((server) => hasKey(server, 'key'))).to.have.length(0);
      });
    }
  }

  it('leaves nothing there after a hand-over between its refusal of one round and its grant of the next', async () => {
    const host = await openHost(undefined, { node_timeout: 10 * FAR_MS });
    const far = masters.at(2);
    occupy(far, GUARD_MS);
    crossRelease('zzzzzzzz');
    // The second round is held up, as by a lost packet, until the refusal of the first has arrived.
    const receive = far.receive.bind(far);
    let acquireCount = 0;
    sandbox.stub(far, 'receive').callsFake((connection, text) => {
      if (text.includes('\r\nkey\r\n') && ++acquireCount === 2) {
        far.keyspace.delete('key');
        far.hang(2 * FAR_MS);
      }
      receive(connection, text);
    });
    const lease = await masters.run(host.mutex('key', OPTIONS).acquire());
    await masters.advanceUntil(() => acquireCount >= 2);
    await masters.advance(FAR_MS);

    lease.handOver();
    // The next holder releases the lock before that grant.
    for (const index of [0, 1]) masters.at(index).keyspace.delete('key');
    await masters.advanceUntil(() => hasKey(far, 'key'));
    await masters.advance(GUARD_MS / 2);

    expect(hasKey(far, 'key')).to.equal(false);
  });

  describe('with the default wait', () => {
    /** Gives the key a new holder on these masters every few milliseconds, as attempts or turns of other hosts do. */
    function churn(indexes: readonly number[]): void {
      let count = 0;
      const change = (): void => {
        count += 1;
        for (const index of indexes) occupy(masters.at(index), GUARD_MS, 'key', `${count} on ${index}`);
        if (count < 1000) setTimeout(change, 5);
      };
      change();
    }

    it('gives up if one holder stays on a near master and the distant one', async () => {
      const host = await openHost([NEAR_MS, NEAR_MS, NEAR_MS, FAR_MS, FAR_MS]);
      for (const index of [2, 3, 4]) occupy(masters.at(index), GUARD_MS);
      churn([0, 1]);

      expect(await masters.run(codeOf(host.mutex('key', { ttl: GUARD_MS }).acquire()))).to.equal('LOCK_TIMEOUT');
    });

    it('keeps waiting while the holders change, although the near masters never agree', async () => {
      const host = await openHost([NEAR_MS, NEAR_MS, FAR_MS / 4]);
      churn([0, 1, 2]);
      let hasEnded = false;

      void inBackground(
        host
          .mutex('key', { ttl: GUARD_MS })
          .acquire()
          .finally(() => (hasEnded = true)),
      );
      await masters.advance(10 * FAR_MS);

      expect(hasEnded).to.equal(false);
    });
  });

  it('is served at the pace of the near masters, among hosts that keep a mutex busy', async () => {
    const hosts: RedisLock[] = [];
    while (hosts.length < 6) hosts.push(await openHost([NEAR_MS, 3 * NEAR_MS, FAR_MS]));
    const waitsMs: number[] = [];
    const calls = Array.from({ length: 120 }, async (_, index) => {
      // The calls of two hosts start together, so that they cross each other.
      await sleep(100 * (index >> 1));
      const startedMs = performance.now();
      await hosts[index % hosts.length]?.mutex('key', OPTIONS).withLock(() => sleep(10));
      waitsMs.push(performance.now() - startedMs);
    });

    await masters.run(Promise.all(calls), GUARD_MS);

    expect(waitsMs.filter((ms) => ms > FAR_MS).length).to.be.below(calls.length / 10);
  });
});

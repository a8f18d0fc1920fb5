import { expect } from 'chai';
import { RoundTrips } from '../../../../lib/master/connection/RoundTrips';
import { newRoundLimiter } from '../../../support/builders';

/** Records the order in which promises settle. */
function orderOf(): { readonly seen: string[]; note: (what: string) => () => void } {
  const seen: string[] = [];
  return { seen, note: (what) => () => void seen.push(what) };
}

describe('RoundLimiter', () => {
  it('admits a limited number of rounds, and the next one when one ends', async () => {
    const roundLimiter = newRoundLimiter(2);
    expect([roundLimiter.tryEnter(), roundLimiter.tryEnter(), roundLimiter.tryEnter()]).to.deep.equal([
      true,
      true,
      false,
    ]);
    const third = roundLimiter.acquireQueue.wait();
    roundLimiter.leave();

    expect(await third).to.equal(true);
    expect(roundLimiter.tryEnter()).to.equal(false);
  });

  it('admits more rounds in proportion to a round-trip time above 50 ms', async () => {
    const admitted = (roundTripMs: number): number => {
      const roundLimiter = newRoundLimiter(10, () => roundTripMs);
      let count = 0;
      while (roundLimiter.tryEnter()) count += 1;
      return count;
    };
    expect([0.2, 50, 100, 200].map(admitted)).to.deep.equal([10, 10, 20, 40]);
  });

  it('does not mistake a busy master for a distant one', () => {
    const roundTrips = new RoundTrips();
    for (const ms of [1, ...new Array<number>(200).fill(2000)]) roundTrips.record(ms);
    expect(newRoundLimiter(10, () => roundTrips.minMs).capacity).to.equal(10);
  });

  it('admits releases before acquires, and both in order', async () => {
    const { seen, note } = orderOf();
    const roundLimiter = newRoundLimiter(1);
    roundLimiter.tryEnter();
    const waits = [
      roundLimiter.acquireQueue.wait().then(note('first acquire')),
      roundLimiter.acquireQueue.wait().then(note('second acquire')),
      roundLimiter.priorityQueue.wait().then(note('release')),
    ];
    for (const index of [2, 0, 1]) {
      roundLimiter.leave();
      await waits[index];
    }

    expect(seen).to.deep.equal(['release', 'first acquire', 'second acquire']);
  });

  it('admits one waiting acquire after every 256 extensions that have overtaken it', async () => {
    const roundLimiter = newRoundLimiter(1);
    roundLimiter.tryEnter();
    let extensions = 0;
    for (let index = 0; index < 1_000; index += 1) void roundLimiter.priorityQueue.wait().then(() => (extensions += 1));
    const endRounds = async (count: number): Promise<void> => {
      for (let index = 0; index < count; index += 1) {
        roundLimiter.leave();
        await new Promise(setImmediate);
      }
    };
    await endRounds(300);
    const acquires = [1, 2].map(() => roundLimiter.acquireQueue.wait().then(() => extensions));
    await endRounds(702);

    expect(await Promise.all(acquires)).to.eql([300 + 256, 300 + 512]);
    expect(extensions).to.equal(1_000);
  });

  it('gives the turn of an acquire that has been cancelled to the next extension', async () => {
    const roundLimiter = newRoundLimiter(1);
    roundLimiter.tryEnter();
    const controller = new AbortController();
    const acquire = roundLimiter.acquireQueue.wait(Infinity, { signal: controller.signal, isCancelled: false });
    for (let index = 0; index <= 256; index += 1) void roundLimiter.priorityQueue.wait();
    for (let index = 0; index < 256; index += 1) roundLimiter.leave();
    controller.abort();
    roundLimiter.leave();

    expect([await acquire, roundLimiter.priorityQueue.isEmpty]).to.eql([false, true]);
  });

  it('passes on unused capacity in the next tick, and frees it at once if nobody is waiting', async () => {
    const roundLimiter = newRoundLimiter(1);
    roundLimiter.tryEnter();
    let isAdmitted = false;
    const next = roundLimiter.priorityQueue.wait().then(() => (isAdmitted = true));
    roundLimiter.leaveUnused();
    for (let promises = 0; promises < 100; promises += 1) await Promise.resolve();
    expect(isAdmitted).to.equal(false);
    await next;
    roundLimiter.leaveUnused();

    expect(roundLimiter.tryEnter()).to.equal(true);
  });

  it('ends a wait by its timeout or its signal, and admits the next one', async () => {
    const roundLimiter = newRoundLimiter(1);
    roundLimiter.tryEnter();
    const cancel = new AbortController();
    const [late, cancelled] = [
      roundLimiter.acquireQueue.wait(0, null),
      roundLimiter.acquireQueue.wait(Infinity, { signal: cancel.signal, isCancelled: false }),
    ];
    const next = roundLimiter.acquireQueue.wait();
    cancel.abort();
    expect([await late, await cancelled]).to.deep.equal([false, false]);
    roundLimiter.leave();

    expect(await next).to.equal(true);
  });

  it('turns away waiting acquires when it closes, and waits for all rounds and releases', async () => {
    const { seen, note } = orderOf();
    const roundLimiter = newRoundLimiter(1);
    roundLimiter.tryEnter();
    const acquire = roundLimiter.acquireQueue.wait();
    const release = roundLimiter.priorityQueue.wait().then(note('release'));
    const closed = roundLimiter.close().then(note('closed'));
    expect(await acquire).to.equal(false);
    expect(await roundLimiter.acquireQueue.wait()).to.equal(false);
    roundLimiter.leave();
    await release;
    roundLimiter.leave();
    await closed;

    expect(seen).to.deep.equal(['release', 'closed']);
  });
});

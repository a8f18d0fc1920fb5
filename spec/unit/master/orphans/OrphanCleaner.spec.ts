import { expect } from 'chai';
import { spy } from 'sinon';
import { QuorumLock } from '../../../../lib/quorum/QuorumLock';
import { NOT_ADMITTED_REPLY } from '../../../../lib/protocol/constants';
import { masterError, useStubbedMaster } from '../StubbedMaster';
import { LONG, until } from '../../../support/until';
import { releasedLock } from '../../../support/releasedLock';

describe('An orphaned lock', () => {
  const stubbed = useStubbedMaster();
  beforeEach(() => stubbed().connect());

  it('is deleted again after the recovery of a master that had lost data, which may have copied it back', async () => {
    const { script, admit, clock } = stubbed();
    script.onFirstCall().resolves([NOT_ADMITTED_REPLY]);
    admit.resolves('after the recovery');
    stubbed().addOrphan();
    await clock.tickAsync(LONG / 2);

    expect(script.args.map(([{ proof }]) => proof)).to.eql(['proof', 'after the recovery']);
  });

  for (const ending of ['markReleased', 'handOver'] as const) {
    it(`costs other deletions nothing while it is held, and is deleted after ${ending}`, async () => {
      const { master, script, clock } = stubbed();
      const source = new QuorumLock(['key'], 'held', [], LONG, 1, 'unknown');
      const isReleased = spy(source.mustDeleteOn(0));
      master.orphans.add({ keys: source.keys, token: source.token, isReleased, source }, LONG, false);
      isReleased.resetHistory();
      stubbed().addOrphan();
      await clock.tickAsync(1_000);
      expect(isReleased.callCount).to.equal(0);

      source[ending]();
      await clock.tickAsync(1_000);
      expect(script.args.map(([{ args }]) => args.at(-1))).to.eql(['token', 'held']);
    });
  }

  it('does not hold up the vote of a master that has missed it and many others', async () => {
    const { master, script, clock } = stubbed();
    const source = releasedLock();
    const missed = { keys: ['key'], isReleased: () => true, source, isUnlikely: true };
    for (let count = 0; count < 1000; count++) master.orphans.add({ ...missed, token: `${count}` }, LONG, true);
    await stubbed().reconnect();
    expect([master.state.kind, script.callCount]).to.eql(['ready', 384]);

    await clock.tickAsync(LONG / 2);
    expect(script.callCount).to.equal(1000);
  });

  it("is deleted although an application's test has removed the fake timer that was meant to do so", async () => {
    const { script, clock } = stubbed();
    // The real clock is ahead of the fake one by the age of this process, which must not make the orphan expire.
    stubbed().addOrphan(Infinity);
    clock.restore();
    stubbed().addOrphan(Infinity);

    await until(() => script.called, 'the orphan is deleted');
  });
});

describe('The batches that delete orphaned locks', () => {
  const stubbed = useStubbedMaster();
  let serial = 0;
  /** The number of deletions that were sent at each point in time. */
  const sizes = new Map<number, number>();

  beforeEach(() => {
    sizes.clear();
    stubbed().script.callsFake(() => {
      sizes.set(performance.now(), (sizes.get(performance.now()) ?? 0) + 1);
      return new Promise((resolve) => setTimeout(resolve, 1, 1));
    });
  });

  function addOrphans(count: number, fields: object = {}): void {
    const source = releasedLock();
    const orphan = { keys: ['key'], isReleased: () => true, source, ...fields };
    for (let added = 0; added < count; added += 1)
      stubbed().master.orphans.add({ token: String((serial += 1)), ...orphan }, LONG, true);
  }

  async function takeSizes(): Promise<readonly number[]> {
    await stubbed().clock.tickAsync(1_000);
    const taken = [...sizes.values()];
    sizes.clear();
    return taken;
  }

  it('grow in the background from one pass to the next, and start small again for a new backlog', async () => {
    await stubbed().connect();
    addOrphans(256, { isUnlikely: true });
    expect(await takeSizes()).to.deep.equal([1, 2, 4, 8, 16, 32, 64, 128, 1]);
    addOrphans(3);
    expect(await takeSizes()).to.deep.equal([1, 2]);
  });

  it('are full while the vote of the master waits for them', async () => {
    addOrphans(200);
    await stubbed().connect();
    expect(await takeSizes()).to.deep.equal([128, 72]);
  });

  it('start small even before the vote once one has timed out', async () => {
    addOrphans(1);
    stubbed().script.onFirstCall().rejects(masterError('timeout', true));
    await stubbed().connect();
    addOrphans(6);
    await stubbed().connect();
    expect(await takeSizes()).to.deep.equal([1, 2, 4]);

    // A timeout in the background, as in any hang, does not slow the next vote.
    const { script, clock } = stubbed();
    script.onCall(script.callCount).rejects(masterError('timeout', true));
    addOrphans(7);
    await clock.nextAsync();
    await stubbed().reconnect();
    expect(await takeSizes()).to.deep.equal([7]);
  });

  it('are full for close, which goes on with the unlikely locks until its limit', async () => {
    const { master, clock } = stubbed();
    await stubbed().connect();
    addOrphans(1_000, { isUnlikely: true });
    await clock.nextAsync();
    // There is time for a few batches of 1 ms each, but not for all.
    void master.orphans.cleaner.deleteNow(performance.now() + 4).then(() => master.close());
    expect((await takeSizes()).filter((size) => size >= 128).length).to.be.within(2, 4);
  });

  it('are overtaken by the orphan of a call that retries, if it is released and the master is ready', async () => {
    const { master, script } = stubbed();
    addOrphans(1, { token: 'early' });
    master.orphans.cleaner.deleteFirst('early');
    expect(script.callCount).to.equal(0);
    await stubbed().connect();
    await takeSizes();

    addOrphans(1, { token: 'held', isReleased: () => false });
    addOrphans(1, { token: 'released' });
    for (const token of ['held', 'released', 'unknown']) master.orphans.cleaner.deleteFirst(token);
    expect(script.args.map(([{ args }]) => args.at(-1))).to.deep.equal(['early', 'released']);
  });
});

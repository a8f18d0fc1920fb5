import { expect } from 'chai';
import { MasterError } from '../../../../lib/protocol/errors';
import { masterError, useStubbedMaster } from '../StubbedMaster';
import { LONG } from '../../../support/until';
import { releasedLock } from '../../../support/releasedLock';

const DENIED = new MasterError('master', 'no-permission', 'NOPERM No permissions to access a key');
const BUSY = masterError('unexpected');

describe('The deletions that a master rejects', () => {
  const stubbed = useStubbedMaster();
  /** The error for each key that the master rejects. */
  const errors = new Map<unknown, MasterError>();
  let deletedCount: number;

  beforeEach(async () => {
    deletedCount = 0;
    stubbed().script.callsFake(async ({ args: [key] }) => {
      const error = errors.get(key);
      if (error !== undefined) throw error;
      deletedCount += 1;
      return 1;
    });
    await stubbed().connect();
  });

  /** Adds orphans on a key, and lets the master reject each of them. */
  async function reject(key: string, count: number, error: MasterError, isCopy = false): Promise<void> {
    const { master, clock, script } = stubbed();
    const source = releasedLock();
    const orphan = { keys: [key], isReleased: () => true, source, isCopy };
    errors.set(key, error);
    for (let index = 0; index < count; index += 1)
      master.orphans.add({ ...orphan, token: `${key} ${index}` }, LONG, true);
    await clock.tickAsync(1_000);
    script.resetHistory();
  }

  for (const [name, isCopy] of [
    ['locks', false],
    ['possible copies', true],
  ] as const) {
    it(`are repeated a few at a time, and all soon after the repair, for ${name}`, async () => {
      const { clock, script } = stubbed();
      await reject('key', 1_000, BUSY, isCopy);
      await clock.nextAsync();
      expect(script.callCount).to.equal(8);

      errors.clear();
      await clock.tickAsync(1_000);
      expect(deletedCount).to.equal(1_000);
    });

    it(`are all repeated by close, for ${name}`, async () => {
      await reject('key', 200, BUSY, isCopy);
      errors.clear();
      await stubbed().master.orphans.cleaner.deleteNow(0);
      expect(deletedCount).to.equal(200);
    });
  }

  it('take turns', async () => {
    await reject('denied', 40, DENIED);
    await reject('key', 1, DENIED);
    errors.delete('key');
    await stubbed().clock.tickAsync(3_000);
    expect(deletedCount).to.equal(1);
  });

  it('do not make a lock wait behind keys that are always denied', async () => {
    await reject('denied', 1_000, DENIED);
    await reject('never granted', 1_000, DENIED, true);
    await reject('key', 1, BUSY);
    errors.delete('key');
    await stubbed().clock.nextAsync();
    expect(deletedCount).to.equal(1);
  });

  it('are repeated before the next vote, even behind denied keys', async () => {
    await reject('denied', 500, DENIED);
    await reject('key', 1, BUSY);
    errors.delete('key');
    await stubbed().reconnect();
    expect([stubbed().master.state.kind, deletedCount]).to.eql(['ready', 1]);
  });

  it('do not hold up the next vote if they are possible copies', async () => {
    await reject('key', 1_000, BUSY, true);
    errors.clear();
    await stubbed().reconnect();
    expect(stubbed().master.state.kind).to.equal('ready');
    expect(deletedCount).to.be.below(128);
  });

  it('cost one batch for each attempt to reconnect', async () => {
    await reject('key', 500, BUSY);
    await stubbed().reconnect();
    expect(stubbed().script.callCount).to.equal(128);
  });

  it('are overtaken by the one that blocks a call', async () => {
    const { master, clock } = stubbed();
    await reject('key', 1, BUSY);
    errors.clear();
    master.orphans.cleaner.deleteFirst('key 0');
    await clock.tickAsync(0);
    expect([deletedCount, master.orphans.cleaner.locks.dueOn(['key'])]).to.eql([1, []]);
  });

  it('do not include those that have timed out, which are all repeated before the next vote', async () => {
    await reject('key', 100, masterError('timeout', true), true);
    await stubbed().master.orphans.cleaner.deleteNow(0);
    errors.clear();
    await stubbed().reconnect();
    expect(deletedCount).to.equal(100);
  });

  it('end with their TTL', async () => {
    const { master, clock } = stubbed();
    await reject('key', 2_000, BUSY);
    await clock.tickAsync(LONG);
    expect([clock.countTimers(), master.orphans.cleaner.locks.dueOn(['key'])]).to.eql([0, []]);
  });
});

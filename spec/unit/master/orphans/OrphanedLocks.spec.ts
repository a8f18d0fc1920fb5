import { expect } from 'chai';
import { useFakeTimers, type SinonFakeTimers } from 'sinon';
import { estimateOrphanBytes, OrphanedLocks, type OrphanedLock } from '../../../../lib/master/orphans/OrphanedLocks';
import { releasedLock } from '../../../support/releasedLock';

const TTL_MS = 1000;

describe('OrphanedLocks', () => {
  let clock: SinonFakeTimers;

  beforeEach(() => {
    clock = useFakeTimers();
  });
  afterEach(() => {
    clock.restore();
  });

  const orphan = (token: string, keys = [`key of ${token}`]): OrphanedLock => ({
    token,
    keys,
    isReleased: () => true,
    source: releasedLock(),
  });
  const markDeleted = (orphans: OrphanedLocks, token: string): void => {
    for (const due of orphans.nextDue(10)) if (due.token === token) orphans.markDeleted(due);
  };
  /** A memory limit that fits one entry, but not two. */
  const ROOM_FOR_ONE = 1.4 * estimateOrphanBytes(orphan('a'));
  const tokensOf = (orphans: OrphanedLocks): readonly string[] => orphans.nextDue(10).map(({ token }) => token);

  it('are due until they are marked as deleted', () => {
    const orphans = new OrphanedLocks();
    orphans.add(orphan('a'), TTL_MS, true);
    orphans.add(orphan('b', ['one', 'two']), TTL_MS, true);
    expect(orphans.nextDue(10).map(({ token, keys }) => [token, keys])).to.deep.equal([
      ['a', ['key of a']],
      ['b', ['one', 'two']],
    ]);

    markDeleted(orphans, 'a');
    expect(tokensOf(orphans)).to.deep.equal(['b']);
  });

  it('expire after the TTL if the master is known to have granted the lock', () => {
    const orphans = new OrphanedLocks();
    orphans.add(orphan('a'), TTL_MS, true);
    clock.tick(TTL_MS - 1);
    expect(tokensOf(orphans)).to.deep.equal(['a']);
    clock.tick(1);
    expect(tokensOf(orphans)).to.deep.equal([]);
    expect(orphans.size).to.equal(0);
  });

  it('do not expire while the master may still run the acquire', () => {
    const orphans = new OrphanedLocks();
    orphans.add(orphan('a'), TTL_MS, false);
    clock.tick(1000 * TTL_MS);
    expect(tokensOf(orphans)).to.deep.equal(['a']);
  });

  it('are forgotten if the lock has since been handed over on this master', () => {
    const orphans = new OrphanedLocks();
    orphans.add({ ...orphan('a'), isReleased: () => false }, TTL_MS, false);
    expect([tokensOf(orphans), orphans.hasDue]).to.deep.equal([[], false]);
  });

  it('have room for a granted lock, however many possible copies the master has rejected', () => {
    const orphans = new OrphanedLocks(ROOM_FOR_ONE);
    orphans.add({ ...orphan('a'), isCopy: true }, TTL_MS, true);
    for (const due of orphans.nextDue(1)) orphans.markRejected(due, true);
    orphans.add(orphan('b'), TTL_MS, true);
    expect(tokensOf(orphans)).to.deep.equal(['b']);
  });

  it('have one entry per token', () => {
    const orphans = new OrphanedLocks(ROOM_FOR_ONE);
    for (let count = 0; count < 5; count++) orphans.add(orphan('a'), TTL_MS, true);
    expect(orphans.size).to.equal(1);
  });

  it('keep the latest expiry of a token', () => {
    const orphans = new OrphanedLocks();
    orphans.add(orphan('a'), 2 * TTL_MS, true);
    orphans.add(orphan('a'), TTL_MS, true);
    clock.tick(TTL_MS);
    expect(tokensOf(orphans)).to.deep.equal(['a']);
  });

  it('keep a lock that was added again while its deletion was in flight', () => {
    const orphans = new OrphanedLocks();
    orphans.add(orphan('a'), TTL_MS, true);
    const [inFlight] = orphans.nextDue(1);
    orphans.add(orphan('a'), 2 * TTL_MS, true);
    if (inFlight !== undefined) orphans.markDeleted(inFlight);
    expect(tokensOf(orphans)).to.deep.equal(['a']);
  });

  it('are returned in the order in which they were added, up to a limit', () => {
    const orphans = new OrphanedLocks();
    for (const token of ['a', 'b', 'c']) orphans.add(orphan(token), TTL_MS, true);
    expect(orphans.nextDue(2).map(({ token }) => token)).to.deep.equal(['a', 'b']);
  });

  it('move to the end after a failed deletion, unless they were added again', () => {
    const orphans = new OrphanedLocks();
    for (const token of ['a', 'b', 'c']) orphans.add(orphan(token), TTL_MS, true);
    const [first, second] = orphans.nextDue(2);
    orphans.add(orphan('b'), TTL_MS, true);
    for (const failed of [first, second]) if (failed !== undefined) orphans.postpone(failed);
    expect(tokensOf(orphans)).to.deep.equal(['c', 'b', 'a']);
  });

  it('wait until they are queued if the master has missed them, newest first', () => {
    const orphans = new OrphanedLocks();
    for (const token of ['a', 'b', 'c']) orphans.add({ ...orphan(token), isUnlikely: true }, TTL_MS, true);
    expect([orphans.hasDue, orphans.dueOn(['key of a']).length, tokensOf(orphans)]).to.deep.equal([true, 1, []]);
    orphans.queueUnlikely(2);
    expect(tokensOf(orphans)).to.deep.equal(['b', 'c']);
  });

  it('stay due if a known one is also reported as a possible copy', () => {
    const orphans = new OrphanedLocks();
    orphans.add(orphan('a'), TTL_MS, true);
    orphans.add({ ...orphan('a'), isUnlikely: true }, TTL_MS, true);
    expect(tokensOf(orphans)).to.deep.equal(['a']);
  });

  it('are queued once if several masters report the same possible copy, and again if it is reported later', () => {
    const orphans = new OrphanedLocks();
    const report = (): void => orphans.add({ ...orphan('a'), isUnlikely: true }, TTL_MS, true);
    report();
    report();
    orphans.queueUnlikely(1);
    for (const due of orphans.nextDue(1)) orphans.markDeleted(due);
    expect(orphans.hasDue).to.equal(false);
    report();
    expect(orphans.hasDue).to.equal(true);
  });

  it('count towards the limit until they expire, even if the master has missed them', () => {
    const orphans = new OrphanedLocks(ROOM_FOR_ONE);
    for (const token of ['expires', 'gives way', 'fits']) {
      orphans.add({ ...orphan(token), isUnlikely: true }, TTL_MS, true);
      if (token === 'expires') clock.tick(TTL_MS);
    }
    orphans.queueUnlikely(3);
    expect(tokensOf(orphans)).to.deep.equal(['fits']);
  });

  it('do not accumulate while the master is unavailable', () => {
    const orphans = new OrphanedLocks();
    for (let count = 0; count < 10 * TTL_MS; count++) {
      orphans.add(orphan(`${count}`), TTL_MS, true);
      clock.tick(1);
    }
    expect(orphans.size).to.be.within(TTL_MS, 3 * TTL_MS);
  });

  it('are limited by their total size, and drop expired entries to make room', () => {
    const orphans = new OrphanedLocks(1000 * ROOM_FOR_ONE);
    for (let count = 0; count < 1000; count++) orphans.add(orphan(`short ${count}`), TTL_MS, true);
    clock.tick(TTL_MS);
    for (let count = 0; count < 1000; count++) orphans.add(orphan(`long ${count}`), 2 * TTL_MS, true);
    expect(orphans.size).to.equal(1000);

    orphans.add(orphan('large', ['k'.repeat(1000 * ROOM_FOR_ONE)]), TTL_MS, true);
    expect(orphans.size).to.equal(1000);
  });

  it('have room for a granted lock, however many the master has missed', () => {
    const orphans = new OrphanedLocks(20 * ROOM_FOR_ONE);
    for (let count = 0; count < 100; count++) orphans.add({ ...orphan(`${count}`), isUnlikely: true }, TTL_MS, true);
    orphans.add(orphan('granted'), TTL_MS, true);
    expect(tokensOf(orphans)).to.deep.equal(['granted']);
  });

  it('keep the newest of the missed locks, which a recovery is most likely to have copied', () => {
    const orphans = new OrphanedLocks(20 * ROOM_FOR_ONE);
    for (let count = 0; count < 100; count++) orphans.add({ ...orphan(`${count}`), isUnlikely: true }, TTL_MS, true);
    orphans.queueUnlikely(2);
    expect(tokensOf(orphans)).to.have.members(['98', '99']);
  });

  it('drop an expired entry to make room even if its deletion was rejected', () => {
    const orphans = new OrphanedLocks(ROOM_FOR_ONE);
    orphans.add(orphan('a'), TTL_MS, true);
    for (const due of orphans.nextDue(1)) orphans.markRejected(due, false);
    clock.tick(TTL_MS);
    orphans.add(orphan('b'), TTL_MS, true);
    expect(tokensOf(orphans)).to.deep.equal(['b']);
  });

  it('are found by each of their keys until they are deleted', () => {
    const orphans = new OrphanedLocks();
    orphans.add(orphan('a', ['one', 'two']), TTL_MS, true);
    orphans.add(orphan('b', ['two']), TTL_MS, true);
    const found = (): unknown => ['one', 'two'].map((key) => orphans.dueOn(['other', key]).map(({ token }) => token));
    expect(found()).to.deep.equal([['a'], ['a', 'b']]);
    markDeleted(orphans, 'a');
    expect(found()).to.deep.equal([[], ['b']]);
  });

  it('are found in a limited number on a popular key: the oldest locks, and then the newest possible copies', () => {
    const orphans = new OrphanedLocks();
    const found = (): readonly string[] => orphans.dueOn(['key']).map(({ token }) => token);
    for (let count = 0; count < 100; count++)
      orphans.add({ ...orphan(`${count}`, ['key']), isCopy: count > 0 }, TTL_MS, true);
    markDeleted(orphans, '1');
    expect(found()).to.have.length(32).and.include.members(['0', '99']);
    for (let count = 100; count < 200; count++) orphans.add(orphan(`${count}`, ['key']), TTL_MS, true);
    expect(found()).to.have.length(32).and.include.members(['0', '100']);
  });
});

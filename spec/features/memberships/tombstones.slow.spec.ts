import { randomUUID } from 'node:crypto';
import { expect } from 'chai';
import type { Lease, RedisLock } from '../../../lib';
import type { RunScript } from '../../../lib/protocol/Script';
import { GUARD_KEY, TOMBSTONE_WINDOW_MS } from '../../../lib/protocol/constants';
import { MERGE_LOCKS, mergeLocks } from '../../../lib/protocol/mergeLocks';
import type { StoredLock } from '../../../lib/protocol/readLocks';
import { admissionProof } from '../../../lib/protocol/guardScripts';
import { DELETE_ORPHAN } from '../../../lib/protocol/release';
import { hostTimestamp } from '../../../lib/admission/hostClock';
import { existsOnAll, existsOnNone, LONG, useLocks } from '../../support/locks';
import { keysOn } from '../../support/waiting';
import { guardStateOf, incarnationOf, membershipIdsOf } from '../../support/guardRecords';
import { until } from '../../support/until';
import { openSettled, serverAt, useServers } from '../../support/admission';

describe('A master that votes for one membership while it receives copied locks for another', () => {
  const locks = useLocks();
  const servers = useServers(3);
  const copier = randomUUID();
  let lock: RedisLock;
  beforeEach(async () => void (lock = await openSettled(locks, servers)));

  const target = () => serverAt(servers, 0);
  /** Runs a script with a tombstone window that outlasts the test. */
  const runScript: RunScript = ({ source }, keys, args) => {
    const window = `nowMs() + ${TOMBSTONE_WINDOW_MS}`;
    if (source === MERGE_LOCKS.source) expect(source, 'the text to replace').to.include(window);
    const withLongWindow = source.replace(window, `nowMs() + ${LONG}`);
    return target().command('EVAL', withLongWindow, keys.length, ...keys, ...args);
  };
  /** Copies one page of locks, as a process of the other membership would. A copy starts with an empty page. */
  const merge = async (...page: readonly StoredLock[]): Promise<void> => {
    const copyTarget = { membershipId: 'other-membership', incarnation: await incarnationOf(target()) };
    const merged = await mergeLocks(runScript, copyTarget, { processId: copier, renewedAt: hostTimestamp() }, '', page);
    expect(merged.kind).to.equal('merged');
  };
  /** Acquires a lock, and also returns it as the copying process would read it from a source. */
  const hold = async (key: string): Promise<readonly [Lease, StoredLock]> => {
    const lease = await lock.acquireLease('123', key, LONG);
    await until(() => existsOnAll(servers, key), 'each master has the lock');
    return [lease, { key, token: String(await serverAt(servers, 1).command('GET', key)), ttlMs: LONG }];
  };
  const release = async ([lease, { key }]: readonly [Lease, StoredLock]): Promise<void> => {
    await lease.release();
    await until(() => existsOnNone(servers, key), 'no master has the lock');
  };

  it('skips a lock that was released after it was read from the source, and stores the rest', async () => {
    await merge();
    const [released, [, held]] = [await hold('released'), await hold('held')];
    await target().command('DEL', 'held');
    await release(released);
    // An earlier page was still in flight.
    await merge();
    await merge(released[1], held);

    expect(await target().command('MGET', 'released', 'held')).to.deep.equal([null, held.token]);
  });

  it('skips a released reader, and stores the other readers of the key', async () => {
    await merge();
    const read = (): Promise<Lease> => lock.readWriteLock('key', { ttl: LONG }).read.acquire();
    const leases = [await read(), await read()];
    const tokensOn = async (index: number): Promise<readonly string[]> =>
      String(await serverAt(servers, index).command('GET', 'key'))
        .split(',')
        .map((entry) => entry.replace(/@\d+$/, ''));
    await until(async () => (await tokensOn(1)).length === 2, 'the source has both readers');
    const page = (await tokensOn(1)).map((token) => ({ key: 'key', token, ttlMs: LONG }));
    await leases[0]?.release();
    await until(async () => (await tokensOn(0)).join() === page[1]?.token, 'the first reader is released');
    await target().command('DEL', 'key');
    await merge(...page);

    expect(await tokensOn(0)).to.deep.equal([page[1]?.token]);
  });

  it('skips an orphaned lock that was deleted after it was read', async () => {
    await merge();
    const [, orphan] = await hold('key');
    const [membershipId = ''] = await membershipIdsOf(target());
    expect(
      await runScript(
        DELETE_ORPHAN,
        ['key'],
        [orphan.token, admissionProof((await guardStateOf(target())) ?? expect.fail('no record'), membershipId)],
      ),
    ).to.equal(1);
    await merge(orphan);

    expect(await target().command('GET', 'key')).to.equal(null);
  });

  it('still skips a released lock after many other releases', async () => {
    await merge();
    const released = await hold('key');
    await release(released);
    const keys = Array.from({ length: 1000 }, (_, index) => `other ${index}`);
    await Promise.all(keys.map(async (key) => (await lock.acquireLease('123', key, LONG)).release()));
    await merge(released[1]);

    expect(await target().command('GET', 'key')).to.equal(null);
  });

  it('stores a lock that it released in an earlier incarnation, because the holder may have written it again', async () => {
    await merge();
    const released = await hold('key');
    await release(released);
    await lock.close(null);
    await target().command('HSET', GUARD_KEY, 'life', 'next-incarnation');
    await mergeLocks(
      runScript,
      { membershipId: 'other-membership', incarnation: 'next-incarnation' },
      { processId: copier, renewedAt: hostTimestamp() },
      '',
      [released[1]],
    );

    expect(await target().command('GET', 'key')).to.equal(released[1].token);
  });

  it('writes tombstones only during a copy, and lets them expire', async () => {
    const tombstones = (): Promise<readonly string[]> => keysOn([target()], 'redlock:waiting:* released *');
    await release(await hold('before'));
    expect(await tombstones()).to.deep.equal([]);

    await merge();
    await release(await hold('meanwhile'));
    const [tombstone = ''] = await tombstones();
    expect(await target().command('PTTL', tombstone)).to.be.within(1, LONG + TOMBSTONE_WINDOW_MS);

    expect(await keysOn([target()], 'meanwhile*')).to.deep.equal([]);

    await target().command('DEL', tombstone);
    await target().command('HSET', GUARD_KEY, 'copying', 1);
    await release(await hold('after'));
    expect(await tombstones()).to.deep.equal([]);
    expect(await target().command('HGET', GUARD_KEY, 'copying')).to.equal('');
  });
});

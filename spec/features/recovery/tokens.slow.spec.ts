import { expect } from 'chai';
import { tokenFactory } from '../../../lib/protocol/token';
import { ConnectionException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { LONG, thrownBy, useLocks, useMasters, valuesOn } from '../../support/locks';
import { useSlowRecoveries } from '../../support/slowRecoveries';
import { until } from '../../support/until';

const newToken = tokenFactory('somebody');

describe('A key with different tokens on two masters, when the third one recovers', function () {
  this.timeout(300_000);

  const locks = useLocks();
  useSlowRecoveries();
  const masters = useMasters(3);
  const open = locks.opener(masters);
  const stateOf = (lock: RedisLock): unknown => lock.getStatus().masters[0]?.state;
  const setOn = (index: number, token: string): Promise<unknown> | undefined =>
    masters[index]?.command('SET', 'key', token, 'PX', LONG);
  /** Returns the lock tokens on the first master, without the expiry that follows each token in a list. */
  const tokensOnFirst = async (): Promise<readonly string[]> =>
    String((await valuesOn(masters, 'key'))[0])
      .split(',')
      .map((entry) => entry.replace(/@\d+$/, ''));
  /** Flushes the first master, and waits until it has recovered. */
  const flushAndRecover = async (lock: RedisLock): Promise<void> => {
    await masters[0]?.command('FLUSHALL');
    await until(async () => {
      await lock.acquireLock('123', 'another key', LONG);
      await lock.releaseLock('123', 'another key');
      return stateOf(lock) === 'recovering';
    }, 'the master is recovering');
    await until(() => stateOf(lock) === 'ready', 'the master is ready');
  };

  it('has both tokens on the recovered master, and is granted to nobody', async () => {
    const lock = await open();
    const [first, second] = [newToken(), newToken()];
    await setOn(1, first);
    await setOn(2, second);
    await flushAndRecover(lock);

    expect(await tokensOnFirst()).to.have.members([first, second]);
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(false);
    await masters[2]?.command('DEL', 'key');
    // Two of the three masters still have a token: the recovered master keeps the one that was deleted on its source.
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(false);
    expect(await tokensOnFirst()).to.have.members([first, second]);
  });

  it('expires on the recovered master when the later of the two tokens does', async () => {
    const lock = await open();
    await masters[1]?.command('SET', 'key', newToken(), 'PX', LONG / 2);
    await setOn(2, newToken());
    // Either source may be copied first, so a second key has its TTLs the other way round.
    await masters[1]?.command('SET', 'reversed', newToken(), 'PX', LONG);
    await masters[2]?.command('SET', 'reversed', newToken(), 'PX', LONG / 2);
    await flushAndRecover(lock);

    for (const key of ['key', 'reversed']) expect(await masters[0]?.command('PTTL', key), key).to.be.above(LONG / 2);
  });

  it("does not let either holder count the recovered master's vote for an extension", async () => {
    const lock = await open();
    const lease = await lock.acquireLease('123', 'key', LONG);
    await until(async () => !(await valuesOn(masters, 'key')).includes(null), 'every master has the lock');
    await setOn(2, newToken());
    await flushAndRecover(lock);
    const { details } = await thrownBy(lease.extend(LONG), ConnectionException, 'NO_QUORUM');

    expect(details.getAsString('masters')).to.include(': unclear (has several tokens for the key)');
    expect(lease.isValid()).to.equal(true);
  });

  it('keeps the other token after one is released', async () => {
    const [lock, other] = [await open(), await open()];
    const lease = await lock.acquireLease('123', 'key', LONG);
    await until(async () => !(await valuesOn(masters, 'key')).includes(null), 'every master has the lock');
    const token = (await valuesOn(masters, 'key'))[1];
    const theirs = newToken();
    await setOn(2, theirs);
    await flushAndRecover(lock);
    expect(await tokensOnFirst()).to.have.members([token, theirs]);
    await lease.release();

    await until(async () => (await tokensOnFirst()).length === 1, 'the release has reached the first master');
    expect(await valuesOn(masters, 'key')).to.deep.equal([theirs, null, theirs]);
    expect(await masters[0]?.command('PTTL', 'key')).to.be.above(0);
    expect(await other.tryAcquireLock('123', 'key', LONG)).to.equal(false);
  });

  it('keeps each token until its own expiry', async () => {
    const lock = await open();
    const lease = await lock.acquireLease('123', 'key', LONG);
    await until(async () => !(await valuesOn(masters, 'key')).includes(null), 'every master has the lock');
    await masters[2]?.command('SET', 'key', newToken(), 'PX', LONG / 4);
    await flushAndRecover(lock);
    expect(await tokensOnFirst()).to.have.length(2);
    await lease.release();

    await until(async () => (await tokensOnFirst()).length === 1, 'the release has reached the first master');
    expect(await masters[0]?.command('PTTL', 'key')).to.be.within(1, LONG / 4 + 10);
  });

  it('is free after the last of its tokens is released', async () => {
    const [lock, other] = [await open(), await open()];
    const lease = await lock.acquireLease('123', 'key', LONG);
    await until(async () => !(await valuesOn(masters, 'key')).includes(null), 'every master has the lock');
    const token = String((await valuesOn(masters, 'key'))[1]);
    const entry = `${token}@${Date.now() + LONG}`;
    await masters[0]?.command('SET', 'key', entry, 'PX', LONG);
    await lease.release();

    await until(async () => (await valuesOn(masters, 'key')).every((value) => value === null), 'the lock is released');
    expect(await other.tryAcquireLock('123', 'key', LONG)).to.equal(true);
  });
});

import { expect } from 'chai';
import type { Lease, RedisLock } from '../../../lib';
import { QUEUE_PREFIX, RESERVED_PREFIX } from '../../../lib/protocol/constants';
import type { SortedSet } from '../../simulation/server/Keyspace';
import { codeOf } from '../../support/codeOf';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';
import { inBackground, NO_POLLING } from '../../support/waiting';

const STEP_MS = 300;

describe('A key that two lists want', () => {
  const masters = useVirtualMasters();
  let host: RedisLock;
  let holderOfA: Lease;

  beforeEach(async () => {
    host = await masters.open(NO_POLLING, 1);
    const holder = await masters.open({ ttl: GUARD_MS }, 1);
    holderOfA = await masters.run(holder.mutex('a').acquire());
    await masters.run(holder.mutex('b').acquire());
  });

  const acquire = (lock: RedisLock, keys: readonly string[], timeout = GUARD_MS): Promise<Lease> =>
    inBackground(lock.mutex(keys, { timeout }).acquire());

  /** Lets a list of another host wait for `b`, and reserves that key for it as a release does, but without waking it. */
  async function reserveForRival(): Promise<void> {
    void acquire(await masters.open(NO_POLLING, 1), ['b', 'c']);
    await masters.advance(STEP_MS);
    const { keyspace } = masters.at(0);
    const [rivalId] = (keyspace.get(`${QUEUE_PREFIX}b`)?.value as SortedSet).ranked();
    keyspace.delete(`${QUEUE_PREFIX}b`);
    keyspace.set('b', RESERVED_PREFIX + (rivalId ?? expect.fail('the rival is not queued')));
  }

  it('goes to the list that joined a wait queue first, although it is reserved for the other', async () => {
    const acquiring = acquire(host, ['a', 'b'], 5 * STEP_MS);
    await reserveForRival();
    await masters.run(holderOfA.release());

    expect((await masters.run(acquiring)).keys).to.deep.equal(['a', 'b']);
  });

  it('stays reserved against a list that began earlier, but was still waiting in its own process', async () => {
    const ahead = acquire(host, ['a', 'b'], 3 * STEP_MS);
    const acquiring = acquire(host, ['a', 'b'], 5 * STEP_MS);
    await reserveForRival();
    expect(await masters.run(codeOf(ahead))).to.equal('LOCK_TIMEOUT');
    await masters.run(holderOfA.release());

    expect(await masters.run(codeOf(acquiring))).to.equal('LOCK_TIMEOUT');
  });
});

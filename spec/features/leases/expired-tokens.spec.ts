import { randomUUID } from 'node:crypto';
import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import { existsOnAll, existsOnNone, thrownBy } from '../../support/locks';
import { useLocks, useMasters, valuesOn } from '../../support/locks';
import { until } from '../../support/until';

const TTL_MS = 60_000;
const KEYS = ['a', 'b'];
const crashed = `${randomUUID()} crashed 2026-01-01T00:00:00Z`;

/** After a recovery, a master may have several lock tokens for one key, each with its own expiry. */
describe('A master with several tokens for a key', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const open = locks.opener(masters);

  /** Adds tokens to a key on all masters, each with the given remaining time. */
  async function add(key: string, tokens: readonly (readonly [token: string, forMs: number])[]): Promise<void> {
    await until(() => existsOnAll(masters, key), 'all masters have the lock');
    for (const master of masters) {
      const [seconds] = (await master.command('TIME')) as readonly [string];
      const entries = [[await master.command('GET', key), TTL_MS] as const, ...tokens];
      const value = entries
        .map(([token, remainingMs]) => `${String(token)}@${Number(seconds) * 1000 + remainingMs}`)
        .join(',');
      await master.command('SET', key, value, 'PX', TTL_MS);
    }
  }

  it('extends a lock once all other tokens have expired', async () => {
    const lease = await (await open()).acquireLease(null, KEYS, TTL_MS);
    const [token] = await valuesOn(masters, 'a');
    for (const key of KEYS) await add(key, [[crashed, -1000]]);
    await lease.extend(TTL_MS);

    const isAlone = async (): Promise<boolean> => (await valuesOn(masters, 'b')).every((value) => value === token);
    await until(isAlone, 'every master has only this token');
    expect((await lease.release()).kind).to.equal('released');
  });

  it('does not extend a lock while another token is live', async () => {
    const lease = await (await open()).acquireLease(null, KEYS, TTL_MS);
    await add('b', [[crashed, TTL_MS]]);

    await thrownBy(lease.extend(TTL_MS), ConnectionException, 'NO_QUORUM');
  });

  it('lets a lock be adopted when all of its tokens belong to that lock', async () => {
    const lease = await (await open()).acquireLease(null, 'a', TTL_MS);
    await add('a', [[crashed, TTL_MS]]);
    const handedOver = lease.handOver();
    const formerTokens = [crashed];
    const adopted = await (await open()).adoptLease(null, { ...handedOver, formerTokens });

    expect((await adopted.release()).kind).to.equal('released');
    await until(() => existsOnNone(masters, 'a'), 'no master has a token');
  });
});

import { expect } from 'chai';
import { codeOf } from '../../support/codeOf';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

describe('A refusal by fewer masters than a quorum', () => {
  const masters = useVirtualMasters();

  for (const [count, quorum, silent, expected] of [
    [2, 2, 1, 'NO_QUORUM'],
    [3, 3, 1, 'NO_QUORUM'],
    [4, 3, 2, 'NO_QUORUM'],
    [5, 4, 2, 'NO_QUORUM'],
    [4, 3, 1, 'LOCK_TIMEOUT'],
    [5, 4, 1, 'LOCK_TIMEOUT'],
  ] as const) {
    it(`gives ${expected} with ${silent} of ${count} masters silent, and a quorum of ${quorum}`, async () => {
      const options = { quorum, logger: { warn(): void {} } };
      const [holder, other] = [await masters.open(options, count), await masters.open(options, count)];
      await masters.run(holder.mutex('key', { ttl: GUARD_MS }).acquire());
      for (let index = 0; index < silent; index += 1) masters.delayReplies(masters.at(index), GUARD_MS);
      const code = codeOf(other.mutex('key', { timeout: GUARD_MS / 2 }).acquire());
      await masters.advance(GUARD_MS / 2);

      expect(await masters.run(code)).to.equal(expected);
    });
  }

  it('gives false to a single attempt if two of four masters refuse before the others have failed', async () => {
    const options = { logger: { warn(): void {} } };
    const [holder, other] = [await masters.open(options, 4), await masters.open(options, 4)];
    await masters.run(holder.mutex('key', { ttl: GUARD_MS }).acquire());
    await masters.advance(100);
    for (const index of [0, 1]) masters.delayReplies(masters.at(index), GUARD_MS);

    expect(await masters.run(other.tryAcquireLock(null, 'key', 1_000))).to.equal(false);
  });

  it('gives NO_QUORUM to a single attempt if one of two masters is down', async () => {
    const options = { logger: { warn(): void {} } };
    const [holder, other] = [await masters.open(options, 2), await masters.open(options, 2)];
    await masters.run(holder.mutex('key', { ttl: GUARD_MS }).acquire());
    masters.at(0).crash();
    await masters.advance(2_000);

    expect(await masters.run(codeOf(other.tryAcquireLock(null, 'key', 1_000)))).to.equal('NO_QUORUM');
  });
});

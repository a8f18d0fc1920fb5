import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import type { Lease } from '../../../lib';
import { Context } from '../../../lib';
import { addressesOf, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';

describe('The options of a release', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  let lease: Lease;
  /** Calls `release` without type checks, as plain JavaScript would. */
  const release = (...args: unknown[]): Promise<unknown> =>
    (lease.release as (...args: unknown[]) => Promise<unknown>).apply(lease, args);

  beforeEach(async () => {
    const lock = await locks.open({ connections: addressesOf(masters) });
    lease = await lock.acquireLease(null, 'nightly', LONG);
  });

  const mistakes: readonly (readonly unknown[])[] = [
    [{ keepfor: LONG }],
    [{ keep_for: LONG }],
    [LONG],
    [null, { keepFor: LONG }],
    ['123', { keepFor: LONG }],
  ];
  for (const args of mistakes) {
    it(`are rejected if keepFor is misspelled or misplaced: ${JSON.stringify(args)}`, async () => {
      const { message } = await thrownBy(release(...args), ConfigException, 'BAD_OPTION');

      expect(message).to.include('release({ keepFor: ms })');
      expect(lease.isValid()).to.equal(false);
    });
  }

  for (const args of [
    [],
    [null],
    [{}],
    [{ keepFor: undefined }],
    ['123'],
    [new Context()],
    [new Error('x')],
    // The result of the previous step, as in `promise.then(release)`.
    [{ id: 17 }],
    [undefined, 0, []],
  ]) {
    it(`are treated as absent in ${JSON.stringify(args)}`, async () => {
      expect(await release(...args)).to.have.property('kind', 'released');
    });
  }
});

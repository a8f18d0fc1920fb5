import { expect } from 'chai';
import { readAllLocks } from '../../../lib/protocol/readLocks';

const TOKEN = `${'0'.repeat(36)} host/1/1 2026-12-20T00:00:00Z`;

/** Returns how many keys each page asks the master to scan, given the number of locks that each page returns. */
async function scanCountsFor(locksOnPages: readonly number[], keyLength = 10): Promise<readonly number[]> {
  const counts: number[] = [];
  const run = async (_script: unknown, _keys: number, args: readonly unknown[]): Promise<unknown> => {
    const page = counts.push(Number(args[2]));
    const locks = Array.from({ length: locksOnPages[page - 1] ?? 0 }, () => ['k'.repeat(keyLength), TOKEN, 1000]);
    return ['page', page === locksOnPages.length ? '0' : String(page), locks.flat()];
  };
  const source = { address: 'a:1', run, scan: async () => null, revokeAdmission: () => {} };
  await readAllLocks([source], '*', async () => true);
  return counts;
}

describe('Reading all locks of a master', () => {
  it('examines more keys per page if few of them are locks', async () => {
    expect(await scanCountsFor([10, 150, 150])).to.eql([10, 150, 150]);
    expect(await scanCountsFor([0, 5, 0])).to.eql([10, 500, 488]);
  });

  it('examines few keys per page if they are long', async () => {
    expect(await scanCountsFor([10, 1, 0], 20_000)).to.eql([10, 3, 9]);
  });
});

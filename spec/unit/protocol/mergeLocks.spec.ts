import { randomUUID } from 'node:crypto';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { hostTimestamp } from '../../../lib/admission/hostClock';
import type { RunScript } from '../../../lib/protocol/Script';
import { type CopyClaim, decodeClaim } from '../../../lib/protocol/guardRecord';
import { mergeLocks } from '../../../lib/protocol/mergeLocks';
import type { StoredLock } from '../../../lib/protocol/readLocks';

const RUNS = { seed: 20261222, numRuns: 500 } as const;
const CLAIM: CopyClaim = { processId: randomUUID(), renewedAt: hostTimestamp() };
const TOKEN = `${randomUUID()} somebody 2026-12-22T00:00:00Z`;

/** Calls mergeLocks against a master with a fixed reply. Returns the arguments that were sent, and the result. */
async function merge(
  locks: readonly StoredLock[],
  reply: unknown = ['merged'],
): Promise<{ args: readonly unknown[]; result: unknown }> {
  let sent: readonly unknown[] = [];
  const runScript: RunScript = async (_script, _keys, args) => {
    sent = args;
    return reply;
  };
  const result = await mergeLocks(
    runScript,
    { membershipId: 'membership', incarnation: 'incarnation' },
    CLAIM,
    'another claim',
    locks,
  );
  return { args: sent, result };
}

describe('A copy claim', () => {
  it('survives encoding and decoding', async () => {
    const { args } = await merge([]);
    expect(decodeClaim(String(args[2]))).to.deep.equal(CLAIM);
  });

  it('is decoded as absent from any other text, so that a damaged claim cannot block a recovery', async () => {
    await fc.assert(
      fc.property(fc.string({ maxLength: 80 }), (text) => void expect(decodeClaim(text)).to.equal(null)),
      RUNS,
    );
  });
});

describe('Locks that are copied to a recovering master', () => {
  it('get a slightly longer TTL, because both masters round their clocks', async () => {
    const { args } = await merge([{ key: 'a', token: TOKEN, ttlMs: 1000 }]);

    expect(args.slice(0, 2)).to.deep.equal(['@membership', 'incarnation']);
    expect(args.slice(3)).to.deep.equal(['another claim', 'a', TOKEN, 1002]);
  });

  it('exclude locks without an expiry, and tokens that would corrupt a token list', async () => {
    const unsuitable = [
      { key: 'endless', token: TOKEN, ttlMs: null },
      { key: 'comma', token: `${TOKEN},`, ttlMs: 1000 },
      { key: 'end', token: `${TOKEN}@1`, ttlMs: 1000 },
    ];
    expect((await merge(unsuitable)).args).to.have.length(4);
  });

  it('yield the result that the master reports', async () => {
    expect((await merge([], ['foreign', 'key'])).result).to.deep.equal({ kind: 'foreign', key: 'key' });
    for (const kind of ['merged', 'claimed', 'changed'])
      expect((await merge([], [kind])).result).to.deep.equal({ kind });
  });
});

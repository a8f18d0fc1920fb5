import { expect } from 'chai';
import { lockTimeoutError } from '../../../lib/acquire/lockTimeout';
import type { Contended } from '../../../lib/protocol/acquire';
import { EXCLUSIVE, type LockKind, semaphoreOf } from '../../../lib/protocol/lockKinds';
import { GONE } from '../../../lib/quorum/Votes';

describe('LOCK_TIMEOUT after a reply without a remaining TTL', () => {
  const errorFor = (kind: LockKind): Error => {
    const tried = { masterVotes: [{ address: 'master:6379', vote: GONE }], attempts: 1 };
    return lockTimeoutError({ context: null, keys: ['key'], timeoutMs: 0, kind }, tried, performance.now(), 3);
  };

  it('says that the key of a mutex has no expiry', () => {
    expect(errorFor(EXCLUSIVE).message).to.contain('key_prefix');
  });

  it('does not say so of a semaphore, whose free permits may only be reserved', () => {
    expect(errorFor(semaphoreOf(2)).message).not.to.match(/key_prefix|expir/);
  });
});

describe('The cause that LOCK_TIMEOUT names', () => {
  const [ONE, LIST] = [['a'], ['b', 'a']];
  const HELD = { holderId: 'h1', owner: ' billing 2026-12-31T23:59:59Z' };
  const SEMAPHORE = { fingerprint: 'next:', semaphore: { freePermit: null, permitCount: 2 } };
  const CASES: readonly [string, string[], Partial<Contended>[], string][] = [
    ['a reservation', ONE, [{ fingerprint: 'next:' }], 'which is reserved for a waiter:'],
    ['a key that was left to an earlier waiter', ONE, [{ fingerprint: '' }], 'which is reserved for a waiter:'],
    ['a list that was left to an earlier waiter', LIST, [{ fingerprint: ',' }], 'which is reserved for a waiter:'],
    ['a reserved permit', ONE, [{ ...SEMAPHORE, remainingMs: null }], 'which is reserved for a waiter:'],
    ['the holder of a permit beside a reserved one', ONE, [{ ...SEMAPHORE, ...HELD }], 'held by billing'],
    ['a holder, if only some masters have a reservation', ONE, [{ fingerprint: 'next:' }, HELD], 'held by billing for'],
    ['a holder, if there are readers', ONE, [{ fingerprint: '2 1234' }], 'which is held by'],
    ['data that looks like a reservation', ONE, [{ fingerprint: 'next:', remainingMs: null }], 'which is held by'],
    ['such data with a long TTL', ONE, [{ fingerprint: 'next:', remainingMs: 60_000 }], 'which is held by'],
    ['an empty string with a long TTL', LIST, [{ fingerprint: ',', remainingMs: 60_000 }], 'which is held by'],
    [
      'the longest reservation',
      ONE,
      [{ fingerprint: 'next:', remainingMs: 10_000 }],
      'which is reserved for a waiter:',
    ],
    [
      'a reserved key beside a lock with a long TTL',
      LIST,
      [{ fingerprint: 'next:,h1', remainingMs: 60_000, position: null }],
      'whose key "a" is reserved for a waiter:',
    ],
    ['the reserved key of a list', LIST, [{ fingerprint: 'next:,h1' }], 'whose key "a" is reserved for a waiter:'],
    [
      'the held key of a list',
      LIST,
      [{ ...HELD, fingerprint: '2 1234,h1' }],
      'whose key "b" is held by billing for another 90 ms',
    ],
    [
      'each key that a master has refused',
      LIST,
      [{ fingerprint: 'next:,' }, { ...HELD, fingerprint: ',h1' }, { ...HELD, fingerprint: ',h1' }],
      'whose key "a" is reserved for a waiter, and whose key "b" is held by billing for another 90 ms:',
    ],
    [
      "a key without a TTL that may be another key's",
      LIST,
      [{ ...HELD, fingerprint: 'h1,h2', position: null }],
      'held by billing:',
    ],
    ['the only busy key with its TTL', LIST, [{ ...HELD, fingerprint: 'h1,', position: null }], 'for another 90 ms'],
    ['no key, if a value contains a comma', LIST, [{ holderId: ',2', fingerprint: ',2,' }], 'which is held by'],
    [
      'no particular key of a list as lacking an expiry',
      LIST,
      [{ ...HELD, fingerprint: 'h1,data', remainingMs: null }],
      'one of the keys has no expiry',
    ],
  ];

  for (const [cause, keys, refusals, expected] of CASES) {
    it(`is ${cause}`, () => {
      const masterVotes = refusals.map((refusal, index) => ({
        address: `master:${index}`,
        vote: { kind: 'taken' as const, remainingMs: 90, position: 0, holderId: null, owner: '', ...refusal },
      }));
      const error = lockTimeoutError({ context: null, keys, timeoutMs: 0 }, { masterVotes, attempts: 1 }, 0, 3);

      expect(error.message).to.contain(expected);
    });
  }
});

/** The replies that `spec/features/waiting/timeout-causes.spec.ts` cannot get from one server on demand. */
import { expect } from 'chai';
import { hasFreePermit } from '../../../lib/acquire/attempts/PermitPicker';
import { lockTimeoutError } from '../../../lib/acquire/lockTimeout';
import { EXCLUSIVE, type LockKind, READER, semaphoreOf } from '../../../lib/protocol/lockKinds';
import { decodeRefusal } from '../../../lib/protocol/refusal';
import { tokenFactory } from '../../../lib/protocol/token';

/** The elements of a reply that follow 'taken'. */
type Reply = readonly unknown[];

const BILLING = ' billing 2026-12-31T23:59:59Z';
const EDITOR = ' editor 2026-12-31T23:58:00Z';
const HELD: Reply = [90, 0, 'h1', BILLING];
const RESERVED: Reply = [90, 0, '', '', 'next:'];

function errorFor(keys: readonly string[], kind: LockKind, replies: readonly Reply[]): Error {
  const masterVotes = replies.map((reply, index) => ({
    address: `m${index}`,
    vote: decodeRefusal(keys.length, tokenFactory('spec')(kind), reply),
  }));
  const history = { masterVotes, attempts: 1, hasFreePermit: hasFreePermit(masterVotes, 1) };
  return lockTimeoutError({ context: null, keys, timeoutMs: 0, kind }, history, 0, 3);
}

function itSays(keys: readonly string[], cases: readonly (readonly [string, LockKind, Reply[], RegExp])[]): void {
  for (const [cause, kind, replies, expected] of cases) {
    it(`is ${cause}`, () => expect(errorFor(keys, kind, replies).message).to.match(expected));
  }
}

describe('The cause that LOCK_TIMEOUT names for one key', () => {
  itSays(
    ['a'],
    [
      ['an earlier waiter to which the key was left', EXCLUSIVE, [[250, 0, '', '', '']], /is reserved for a waiter:/],
      ['a holder, if only some masters have a reservation', EXCLUSIVE, [RESERVED, HELD], /is held by billing for/],
      ['the longest reservation', EXCLUSIVE, [[10_000, 0, '', '', 'next:']], /is reserved for a waiter:/],
      ['data that outlasts any reservation', EXCLUSIVE, [[10_001, 0, '', '', 'next:']], /application data/],
      ['data that has the shape of a token', EXCLUSIVE, [[90, 0, 'h1', ' a b']], /application data/],
      [
        'each holder that a master names',
        EXCLUSIVE,
        [HELD, [500, 0, 'h2', EDITOR]],
        /billing or editor for another 500 ms unless renewed \(acquired at 2026-12-31T23:58:00Z\):/,
      ],
      ['the last of several readers', EXCLUSIVE, [[90, 0, '', '', '1 77']], /is held by 1 reader for/],
      [
        'a writer that is about to take the free key',
        READER,
        [[900, 1, '', '', null, '+instance000 import']],
        /"a", for which import is waiting to write, so new readers/,
      ],
      ...['x\nforged\u001b[31m', 'o'.repeat(101)].map((name): [string, LockKind, Reply[], RegExp] => [
        `not the name of a writer if that is no valid owner, such as one of ${name.length} characters`,
        READER,
        [[900, 1, '', '', null, `+instance000 ${name}`]],
        /another caller is waiting to write/,
      ]),
      [
        'a writer without an owner',
        READER,
        [[900, 1, '', '', null, 'instance0000']],
        /another caller is waiting to write/,
      ],
    ],
  );

  it('is no expiry in the details if a writer is ahead, because the time is that of its keepalive', () => {
    const error = errorFor(['a'], READER, [[...HELD, null, '+instance000 import']]);

    expect(error).to.have.nested.property('details.masters', 'm0: a writer is waiting');
  });
});

describe('The cause that LOCK_TIMEOUT names for a semaphore', () => {
  itSays(
    ['a'],
    [
      [
        'the holder of the requested permit, while another permit is reserved',
        semaphoreOf(3),
        [[90, 0, 'h1', BILLING, 'next:', 3]],
        /held or reserved for waiters \(billing holds a permit\):/,
      ],
      [
        'the holder of the requested permit, while another permit is free',
        semaphoreOf(3),
        [[0, -1, 'h1', BILLING, null, 3, 2]],
        /took them first \(billing holds a permit\):/,
      ],
    ],
  );

  const suggestion = [0, -1, 'h1', BILLING, null, 2, 2];
  const full = [...HELD, '00010002', 2];

  itSays(
    ['a'],
    [
      [
        'reserved permits',
        semaphoreOf(2),
        [[-1, 0, '', '', 'next:', 2]],
        /all held or reserved for waiters: [^.]*\.[^.]*$/,
      ],
      ['a permit that was left to a waiter', semaphoreOf(2), [[250, 0, '', '', '', 2]], /or reserved for waiters:/],
      ['the holder of the only permit', semaphoreOf(1), [[...HELD, '0001', 1]], /only permit is held by billing for/],
      ['data under the key of a permit', semaphoreOf(2), [[90, -1, 'data', '', 'data0002', 2]], /by application data/],
      ['a lost race', semaphoreOf(2), [suggestion], /could not take in time, probably because other callers/],
      [
        'uncertain if only one master has a free permit',
        semaphoreOf(2),
        [suggestion, full],
        /whose 2 permits all seem to be held, one of them by billing/,
      ],
      [
        'each holder that a master names, because one of them may be a leftover',
        semaphoreOf(2),
        [[90, 0, 'h2', EDITOR, '00030002', 2], full, full],
        /whose 2 permits are all held, one of them by editor or billing since \S+ \(/,
      ],
    ],
  );
});

describe('The cause that LOCK_TIMEOUT names for a list', () => {
  const list = (fingerprint: string, awaited: number, ...descriptions: Reply[]): Reply => [
    ...HELD,
    fingerprint,
    descriptions,
    awaited,
  ];

  itSays(
    ['b', 'a'],
    [
      [
        'the key that was left to an earlier waiter',
        EXCLUSIVE,
        [list(',', 2)],
        /, whose key "b" is reserved for a waiter:/,
      ],
      [
        'each key that a master has refused',
        EXCLUSIVE,
        [list('next:,', 1, [1, 200, '']), list(',h1', 2, [2, 90, BILLING])],
        /, whose key "b" is held by billing for another 90 ms .*, and whose key "a" is reserved for a waiter:/,
      ],
      [
        'the key without an expiry',
        EXCLUSIVE,
        [list('h1,?data', 1, [1, 90, BILLING], [2, -1, ''])],
        /"a" is held by billing for another 90 ms.* the key "b" has no expiry/,
      ],
    ],
  );

  it('is the awaited key, unknown values and the oldest locks, if there are too many keys to name', () => {
    const keys = [...'abcdefg'];
    const owners = ['', BILLING, BILLING, BILLING, BILLING, EDITOR, ''];
    const descriptions = owners.map((owner, index) => [index + 1, 90, owner]);

    const { message } = errorFor(keys, EXCLUSIVE, [list('2 77,hb,hc,hd,he,hf,?data', 4, ...descriptions)]);

    expect([...message.matchAll(/whose key "(.)"/g)].map(([, key]) => key)).to.eql([...'dgfb']);
    expect(message).to.contain('and which has 3 more busy keys:');
  });
});

import { DATA, FOREVER, LONGER, OTHER_LIBRARY, OURS, SHORTER, text, THEIRS, TTL } from '../fixtures/locks';
import { KEY_A, KEY_B, plainKeys } from '../fixtures/plainKeys';
import type { Keys, Row } from '../Row';

/**
 * The encoder is private to `PlainKeys`, so the rows expect the results of that class instead of the script's replies.
 */
function write({ maxReplacedMs = TTL, holdsQuorum = false } = {}): Row['call'] {
  return (run) => plainKeys(run).write({ ttlMs: TTL, maxReplacedMs }, () => holdsQuorum);
}

const both = (token: string, ttlMs: number = TTL): Keys => ({
  [KEY_A]: text(token, ttlMs),
  [KEY_B]: text(token, ttlMs),
});

export const WRITE_PLAIN_KEYS_ROWS: readonly Row[] = [
  { rule: 'locks free keys', call: write(), reply: 'written', after: both(OURS) },
  {
    rule: 'renews a key, and restores one that has disappeared',
    before: { [KEY_A]: text(OURS, SHORTER) },
    call: write(),
    reply: 'written',
    after: both(OURS),
  },
  ...[KEY_A, KEY_B].map((key): Row => ({
    rule: `writes no key if a user of redlock holds only ${key}`,
    before: { [key]: OTHER_LIBRARY },
    call: write({ holdsQuorum: true }),
    reply: 'contended',
  })),
  { rule: 'keeps another token of this library', before: both(THEIRS), call: write(), reply: 'contended' },
  {
    rule: 'replaces a stale token that the holder of the quorum names, together with its TTL',
    before: both(THEIRS, LONGER),
    call: write({ holdsQuorum: true }),
    reply: 'written',
    after: both(OURS),
  },
  { rule: 'keeps the longer TTL of a later write', before: both(OURS, TTL + 1), call: write(), reply: 'written' },
  {
    rule: 'shortens the lock if the caller means to',
    before: both(OURS, LONGER),
    call: write({ maxReplacedMs: LONGER }),
    reply: 'written',
    after: both(OURS),
  },
  {
    rule: 'shortens the lock if the caller does not know its TTL',
    before: both(OURS, LONGER),
    call: write({ maxReplacedMs: Infinity }),
    reply: 'written',
    after: both(OURS),
  },
  {
    rule: 'writes no key if one holds another Redis type',
    before: { [KEY_B]: DATA },
    call: write(),
    reply: 'unlockable',
  },
  {
    rule: 'writes no key if one never expires',
    before: { [KEY_B]: text('data', FOREVER) },
    call: write(),
    reply: 'unlockable',
  },
];

import { permitKey, semaphoreOf } from '../../../../lib/protocol/lockKinds';
import type { ReleaseRequest } from '../../../../lib/protocol/release';
import type { ScriptCall } from '../calls';
import {
  list,
  LONGER,
  OURS,
  PREVIOUS,
  revocation,
  shortening,
  sortedSet,
  text,
  THEIRS,
  tokenOf,
  TTL,
} from '../fixtures/locks';
import { FREE_PERMITS, freePermits, LARGE } from '../fixtures/permitHints';
import { by, release } from '../fixtures/requests';
import { FIRST, LATER, notice, reservedFor, runnerUpNotice, US, waiting } from '../fixtures/waiters';
import type { Keys, Row } from '../Row';
import { RELEASE_GROUP_ROWS } from './groupRows';
import { removalRows } from './removalRows';

const HELD: Keys = { key: text(OURS) };
const ROLLBACK: Partial<ReleaseRequest> = { ...by(US), queueAction: 'requeue' };

const heldPermit = (count: number): Keys => ({ [permitKey('key', 7)]: text(tokenOf(1, semaphoreOf(count))) });
const releasePermit = (count: number): ScriptCall =>
  release({ keys: [permitKey('key', 7)], token: tokenOf(1, semaphoreOf(count)) });

export const RELEASE_ROWS: readonly Row[] = [
  ...removalRows((keys, token) => release({ keys, token })),
  ...RELEASE_GROUP_ROWS,
  {
    rule: 'removes a previous token of an adopted lock',
    before: { key: text(PREVIOUS) },
    call: release({ previousTokens: [tokenOf(9), PREVIOUS] }),
    reply: 1,
    after: {},
  },
  {
    rule: 'revokes every token of a forced release, even where it finds nothing to delete',
    call: release({ previousTokens: [PREVIOUS], revokeForMs: LONGER }),
    reply: 0,
    after: { ...revocation('key', OURS), ...revocation('key', PREVIOUS) },
  },
  {
    rule: 'revokes a token for at least as long as its key would have lasted',
    before: { key: text(OURS, LONGER) },
    call: release({ revokeForMs: TTL }),
    reply: 1,
    after: revocation('key', OURS),
  },
  {
    rule: 'revokes a token for as long as its key would have lasted without a shortening',
    before: { ...HELD, ...shortening('key', OURS) },
    call: release({ revokeForMs: TTL }),
    reply: 1,
    after: { ...shortening('key', OURS), ...revocation('key', OURS) },
  },
  {
    rule: 'keeps the longer revocation of a release that it repeats',
    before: revocation('key', OURS),
    call: release({ revokeForMs: TTL }),
    reply: 0,
  },
  {
    rule: 'revokes a token that it finds, even without a minimum time',
    before: HELD,
    call: release({ revokeForMs: 0 }),
    reply: 1,
    after: revocation('key', OURS, TTL),
  },
  {
    rule: 'needs a minimum time to revoke a token that it does not find',
    before: { key: text(THEIRS) },
    call: release({ revokeForMs: 0 }),
    reply: 0,
  },
  {
    rule: 'releases and revokes a token for the given time if the user may not read the TTL',
    before: { key: text(OURS, LONGER) },
    acl: '-pttl',
    call: release({ revokeForMs: TTL }),
    reply: 1,
    after: revocation('key', OURS, TTL),
  },
  {
    rule: 'revokes a token on a full master',
    before: HELD,
    server: 'full',
    call: release({ revokeForMs: LONGER }),
    reply: 1,
    after: revocation('key', OURS),
  },
  ...[{}, by(US)].map((request): Row => ({
    rule: `adds only one command if nobody waits, ${'queueEntry' in request ? 'with' : 'without'} a waiter id`,
    before: HELD,
    call: release(request),
    reply: 1,
    after: {},
    commands: { get: 1, del: 1, exists: 1 },
  })),
  {
    rule: 'notifies nobody of a rollback while another client has a quorum',
    before: { ...HELD, ...waiting([FIRST]) },
    call: release({ queueAction: 'no-notify' }),
    reply: 1,
    after: waiting([FIRST]),
  },
  {
    rule: 'reserves a free key of the lock, although the key that had the token is still held',
    before: { a: list([OURS, TTL], [THEIRS, TTL]), ...waiting([FIRST], 'b') },
    call: release({ keys: ['a', 'b'] }),
    reply: 1,
    after: { a: text(THEIRS), ...reservedFor(FIRST, 'b') },
    messages: [notice(FIRST, 'b')],
  },
  {
    rule: 'dequeues a caller whose lock only the other masters have granted',
    before: { key: text(THEIRS), ...waiting([US, LATER]) },
    call: release(by(US)),
    reply: 0,
    after: { key: text(THEIRS), ...waiting([LATER]) },
  },
  {
    rule: "passes the caller's reservation on if this master has missed the grant",
    before: { ...reservedFor(US), ...waiting([LATER]) },
    call: release(by(US)),
    reply: 0,
    after: reservedFor(LATER),
    messages: [notice(LATER)],
  },
  {
    rule: "cancels the caller's reservation if there is no queue",
    before: reservedFor(US),
    call: release({ ...by(US), previousTokens: [PREVIOUS] }),
    reply: 0,
    after: {},
  },
  {
    rule: 'requeues a caller after a failed attempt, even if the queue no longer exists',
    before: HELD,
    call: release(ROLLBACK),
    reply: 1,
    after: waiting([US]),
  },
  {
    rule: 'reserves nothing while the requeued caller is first in line',
    before: { ...HELD, ...waiting([LATER]) },
    call: release(ROLLBACK),
    reply: 1,
    after: waiting([US, LATER]),
  },
  {
    rule: 'reserves the key for a waiter that is ahead of the requeued caller',
    before: { ...HELD, ...waiting([FIRST]) },
    call: release(ROLLBACK),
    reply: 1,
    after: { ...reservedFor(FIRST), ...waiting([US]) },
    messages: [notice(FIRST), runnerUpNotice(US)],
  },
  {
    rule: 'does not requeue a waiter for several keys on one that it was granted',
    before: HELD,
    call: release({ ...ROLLBACK, keys: ['key', 'other'] }),
    reply: 1,
    after: {},
  },
  {
    rule: 'leaves a hint at a released permit of a large semaphore',
    before: heldPermit(LARGE),
    call: releasePermit(LARGE),
    reply: 1,
    after: freePermits(7),
  },
  {
    rule: 'prolongs the earlier hints',
    before: { ...heldPermit(LARGE), [FREE_PERMITS]: sortedSet({ 3: 0 }, 1) },
    call: releasePermit(LARGE),
    reply: 1,
    after: freePermits(3, 7),
  },
  {
    rule: 'leaves no hint for a small semaphore',
    before: heldPermit(LARGE - 1),
    call: releasePermit(LARGE - 1),
    reply: 1,
    after: {},
  },
  { rule: 'leaves no hint at a permit that it did not release', call: releasePermit(LARGE), reply: 0 },
  {
    rule: 'leaves no hint that would never expire',
    before: heldPermit(LARGE),
    acl: '-pexpire',
    call: releasePermit(LARGE),
    reply: 1,
    after: {},
  },
];

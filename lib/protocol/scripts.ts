import { randomUUID } from 'node:crypto';
import type { MasterScripts } from '../master/Handshake';
import { literalPattern, MARKER, type Script } from '../master/Script';
import type { PermissionCheck } from '../master/missingRights';
import { ACQUIRE, TRY_ACQUIRE } from './acquire';
import { ACQUIRE_SHARED } from './acquireShared';
import { EXTEND, HOLDS } from './extend';
import { LEAVE } from './queue';
import { READ_KEY, READ_LOCKS } from './readLocks';
import { READ_RECORD, WRITE_RECORD } from './record';
import { RELEASE, TAKE_BACK } from './release';
import { WRITE_NUMBER } from './writeNumber';

/** The scripts that a connected master runs. */
const KNOWN: readonly Script[] = [
  ...[ACQUIRE, ACQUIRE_SHARED, EXTEND, RELEASE, HOLDS, TRY_ACQUIRE, WRITE_NUMBER, READ_KEY, READ_LOCKS, LEAVE],
  ...[READ_RECORD, WRITE_RECORD],
];

export const SCRIPTS: MasterScripts = {
  bySha: new Map(KNOWN.map((one) => [one.sha, one] as const)),
  reclaim: TAKE_BACK,
};

/** What the restart guard needs from a master. */
interface Guarding {
  /** Whether masters are admitted before they vote. */
  readonly isOn: boolean;
  /** Whether each vote proves the admission. */
  readonly isProved: boolean;
}

/**
 * All commands that a lock needs, each without an effect.
 *
 * @param isNotifying whether a release wakes waiters
 * @param tag begins all keys of this master
 */
export function permissionChecks(
  keyPrefix: string,
  guarding: Guarding,
  isNotifying: boolean,
  tag = '',
): readonly PermissionCheck[] {
  // One key for each lock: a known key could be in use, and a new key for each connection would fill the ACL LOG.
  const lock = `${tag}${keyPrefix}redlock:rights:${randomUUID()}`;
  // One line of rights has to do for all votes of a cluster.
  const tags = tag === '' ? '' : '{redlock:*}';
  const lockPattern = keyPrefix === '' && tag === '' ? null : `~${tags}${patternOf(keyPrefix)}`;
  const record = tag + MARKER;
  const marker = tag === '' ? `~${MARKER}` : `~${tags}redlock:*`;
  const line = `redlock:waiting:${lock}`;
  const channel = `redlock:free:${lock}`;
  const needed = (right: string, command: PermissionCheck['command'], pattern: string | null = null) => {
    return { right, command, pattern, isNeeded: true };
  };
  const useful = (right: string, command: PermissionCheck['command'], pattern: string | null = null) => {
    return { right, command, pattern, isNeeded: false };
  };
  return [
    needed('+evalsha', ['evalsha', '0'.repeat(40), 0]),
    needed('+eval', ['eval', 'return 1', 0]),
    needed('+exists', ['exists', lock], lockPattern),
    needed('+get', ['get', lock], lockPattern),
    needed('+set', ['set', lock, '', 'PX', 1, 'XX'], lockPattern),
    needed('+del', ['del', lock], lockPattern),
    needed('+type', ['type', lock], lockPattern),
    needed('+pttl', ['pttl', lock], lockPattern),
    ...(guarding.isOn
      ? [
          needed('+hget', ['hget', record, 'rights'], marker),
          needed('+hmget', ['hmget', record, 'rights'], marker),
          // A field and no value: Redis checks the right, and writes nothing.
          needed('+hset', ['hset', record, 'rights', '', 'rights'], marker),
          needed('+time', ['time']),
        ]
      : []),
    ...(guarding.isProved
      ? [useful('+scan', ['scan', 0, 'COUNT', 1]), useful('+getrange', ['getrange', lock, 0, 0], lockPattern)]
      : []),
    useful('+info', ['info', 'server']),
    useful('+client|id', ['client', 'ID']),
    useful('+client|info', ['client', 'INFO']),
    // Without a number: to Redis 6, the number 0 means all connections.
    useful('+client|kill', ['client', 'KILL', 'ID', 'none']),
    useful('+script|load', ['script', 'LOAD', 'return 1']),
    ...(isNotifying
      ? [
          useful('+zrank', ['zrank', line, ''], '~redlock:waiting:*'),
          useful('+zrange', ['zrange', line, 0, 0], '~redlock:waiting:*'),
          useful('+zrem', ['zrem', line, ''], '~redlock:waiting:*'),
          useful('+zpopmin', ['zpopmin', line], '~redlock:waiting:*'),
          useful('+zadd', ['zadd', line, 'XX', 0, ''], '~redlock:waiting:*'),
          useful('+pexpire', ['pexpire', line, 1], '~redlock:waiting:*'),
          useful('+publish', ['publish', channel, ''], '&redlock:free:*'),
          useful('+pubsub|numsub', ['pubsub', 'NUMSUB', channel]),
          useful('+subscribe', ['subscribe', channel], '&redlock:free:*'),
        ]
      : []),
  ];
}

/** The ACL pattern for the keys of a prefix. A pattern cannot contain a space, so `?` stands for it. */
function patternOf(keyPrefix: string): string {
  return `${literalPattern(keyPrefix).replace(/[\s\0]/g, '?')}*`;
}

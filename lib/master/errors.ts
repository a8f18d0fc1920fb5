/** The error type for everything that keeps a master from voting, and the classification of Redis error replies. */

/** The cause may go away by itself. */
const TRANSIENT = { isPermanent: false, mayHaveMoved: false };

/** The cause may go away by itself, or the server may have been replaced. */
const TRANSIENT_OR_MOVED = { isPermanent: false, mayHaveMoved: true };

/** Retrying does not help until someone changes the configuration or the server. */
const PERMANENT = { isPermanent: true, mayHaveMoved: false };

/**
 * Retrying does not help, but rediscovery may. For example, the address may have been reassigned to another service
 * that rejects our password, or a certificate file may have been renewed.
 */
const PERMANENT_OR_MOVED = { isPermanent: true, mayHaveMoved: true };

/** The reasons why a master did not vote. Users see these names in errors, events and the status. */
const ERROR_KINDS = {
  timeout: TRANSIENT_OR_MOVED, // Connected, but no reply within `options.node_timeout`.
  unreachable: TRANSIENT_OR_MOVED, // The connection was refused, reset or timed out, or the DNS lookup failed.
  certificate: PERMANENT_OR_MOVED, // The TLS handshake failed.
  closed: TRANSIENT, // This process closed the lock.
  loading: TRANSIENT, // The server has restarted and is loading its data.
  'wrong-password': PERMANENT_OR_MOVED,
  'no-password': PERMANENT_OR_MOVED,
  'no-permission': PERMANENT, // The ACL user lacks a permission.
  'read-only': TRANSIENT_OR_MOVED, // The server is a replica, possibly because a failover has demoted it.
  'not-persisting': TRANSIENT, // The server rejects writes because it cannot write to disk (MISCONF).
  'out-of-memory': TRANSIENT,
  'too-many-clients': TRANSIENT,
  'foreign-key': TRANSIENT, // The key holds data that is not a lock.
  'given-back': TRANSIENT, // The attempt was rolled back before the master ran its acquire.
  late: TRANSIENT, // The master granted the lock after its validity time had passed.
  replica: PERMANENT_OR_MOVED, // The configured address is that of a replica.
  failover: TRANSIENT, // Another server has become the master, or is about to.
  'unknown-master': PERMANENT, // The Sentinels monitor no master with this name.
  duplicate: PERMANENT_OR_MOVED, // Another configured master is the same server.
  unadmitted: TRANSIENT, // We are finding out whether the master has lost data.
  recovering: TRANSIENT, // The master may have lost locks, and they are being copied from the other masters.
  quarantined: TRANSIENT, // The master may have lost locks, and waits until they have expired.
  unclear: TRANSIENT, // A recovery left several exclusive tokens on a key, and the master cannot tell which is held.
  unfenced: TRANSIENT, // The master did not accept the proposed fencing token.
  'not-asked': TRANSIENT, // This process had too many rounds in flight to send the script in time.
  'cluster-shard': PERMANENT_OR_MOVED, // The server is a cluster node that does not serve every key.
  'cluster-down': TRANSIENT, // The cluster node has just started, is cut off, or is migrating the key's slot.
  'cross-slot': TRANSIENT, // A cluster node accepts these keys together only if they have a common hash tag.
  sentinel: PERMANENT_OR_MOVED, // The configured master is a Sentinel.
  'no-sentinel': PERMANENT, // The configured Sentinels are not Sentinels.
  'no-node': PERMANENT, // The configured cluster nodes are not in cluster mode.
  'not-redis': PERMANENT_OR_MOVED, // The server does not speak the Redis protocol.
  'unknown-command': PERMANENT, // The server lacks a required command.
  unsupported: PERMANENT, // The server restricts scripts in a way that no lock works with this configuration.
  'too-few-replicas': TRANSIENT, // The server rejects writes because of `min-replicas-to-write` (NOREPLICAS).
  'newer-version': PERMANENT, // A newer release of this library has stored data that this one cannot read.
  unexpected: TRANSIENT, // Anything else; see the message.
};

export type MasterErrorKind = keyof typeof ERROR_KINDS;

/**
 * Every call to a master rejects with this class. Errors are never passed on unwrapped, because `redlock` never settles
 * if a client rejects with something that is not an `Error` of its own realm.
 */
export class MasterError extends Error {
  override readonly name = 'MasterError';
  /** When the error occurred, as Unix time in ms on this process's clock. */
  readonly atMs = Date.now();

  constructor(
    /** Identifies the master in error details and in the status. */
    readonly address: string,
    readonly kind: MasterErrorKind,
    message: string,
    /** True if no reply arrived, so that the command may have run or may still run. */
    readonly mayHaveRun = false,
    /** The first word of the server's error reply, such as `NOSCRIPT`; null if the error is not such a reply. */
    readonly replyCode: string | null = null,
  ) {
    super(message);
  }
}

/** Classifies an error reply by its code or its text. The first pattern that matches is used. */
const REPLY_KINDS: readonly (readonly [RegExp, MasterErrorKind])[] = [
  [/max number of clients/, 'too-many-clients'],
  // An ACL denial inside a script does not start with NOPERM, and its wording depends on the Redis version.
  [/^NOPERM\b|ACL failure in script|The user executing the script can't/, 'no-permission'],
  [/unknown (sub|redis )?command/i, 'unknown-command'],
  [/^WRONGPASS\b|invalid password/, 'wrong-password'],
  [/^MOVED\b|Hash slot not served/, 'cluster-shard'],
  [/^NOAUTH\b/, 'no-password'],
  [/^LOADING\b/, 'loading'],
  [/^(READONLY|MASTERDOWN)\b/, 'read-only'],
  [/^MISCONF\b/, 'not-persisting'],
  [/^OOM\b/, 'out-of-memory'],
  [/^WRONGTYPE\b/, 'foreign-key'],
  [/^NOREPLICAS\b/, 'too-few-replicas'],
  [/^(ASK|TRYAGAIN|CLUSTERDOWN)\b/, 'cluster-down'],
  [/^CROSSSLOT\b|keys that do not hash to the same slot/, 'cross-slot'],
];

/**
 * The script's SHA-1 and line number, which Redis adds to an error. Redis 7 and later append them. Redis 6 prepends
 * them, and gives only the line number if the script caught the error.
 */
const SCRIPT_LOCATION =
  / script: [0-9a-f]{40}, ?on @user_script:\d+\.?$|^(?:ERR Error running script \(call to f_[0-9a-f]{40}\): )?(?:@user_script: ?\d+: )+-?/g;

/** These replies have no kind of their own. They describe the state of the server, and say nothing about a command. */
const SERVER_STATE_CODES: readonly string[] = ['BUSY', 'DENIED', 'NOSCRIPT'];

/** Whether the ACL denies the command, or the server does not have it. */
export function isCommandDenied(kind: MasterErrorKind): boolean {
  return kind === 'no-permission' || kind === 'unknown-command';
}

/**
 * Whether the outcome of an optional command means that we have to do without it. Each hosted service has its own words
 * for that, so every error reply counts, except those that are known to mean something else. If BUSY or LOADING counted,
 * for example, the handshake would skip a CLIENT KILL that works a moment later.
 */
export function isDenial(outcome: unknown): boolean {
  if (!(outcome instanceof MasterError)) return false;
  const { kind, replyCode } = outcome;
  if (kind !== 'unexpected') return isCommandDenied(kind);
  return replyCode !== null && !SERVER_STATE_CODES.includes(replyCode);
}

export function isAuthError(kind: MasterErrorKind): boolean {
  return kind === 'wrong-password' || kind === 'no-password';
}

/** Whether the error suggests that another server has become the master. */
export function isDemotionError(kind: MasterErrorKind): boolean {
  return kind === 'read-only' || kind === 'loading' || kind === 'cluster-shard' || kind === 'failover';
}

/** Returns the error for a master whose admission proof has failed, so that it may lack locks that it granted. */
export function notAdmittedError(address: string): MasterError {
  return new MasterError(address, 'unadmitted', 'may have lost data, and is being checked before it votes again');
}

export function timeoutError(address: string, ms: number): MasterError {
  return new MasterError(address, 'timeout', `no answer within ${ms} ms`);
}

/** Whether retrying cannot help. */
export function isPermanent(kind: MasterErrorKind): boolean {
  return ERROR_KINDS[kind].isPermanent;
}

/** Whether the error may go away with a new address, credentials or certificates from discovery. */
export function mayHaveMoved(kind: MasterErrorKind): boolean {
  return ERROR_KINDS[kind].mayHaveMoved;
}

/** Whether an error reply concerns particular keys or channels, so that the same command may work for others. */
export function isKeySpecific(message: string): boolean {
  return /^CROSSSLOT|hash to the same slot|access (?:a|(?:at least )?one of the) (?:key|channel)/.test(message);
}

const NO_PASSWORD = 'NOAUTH Authentication required; add the password for this server to the configuration';

/** What to do about an error reply. It follows the server's own text, which operators may want to search for. */
const REPLY_REMEDIES: Readonly<Partial<Record<MasterErrorKind, string>>> = {
  'wrong-password': 'check the configured username and password',
  'too-many-clients': "close unused connections, or raise the server's maxclients",
  'read-only': 'unless a failover is in progress, connect to the master instead of a replica',
  'not-persisting': "check the server's disk space and log",
  'out-of-memory': 'free memory on the server, or raise its maxmemory',
  'too-few-replicas': 'restore its replicas, or lower min-replicas-to-write',
  'foreign-key': 'use another lock name, or set options.key_prefix to keep locks apart from other data',
  'cross-slot':
    'give keys that are locked together a common hash tag, such as {orders}/17, or put one in options.key_prefix',
};

/**
 * Converts an error reply. The message keeps the server's text, without script locations, and adds a remedy.
 *
 * @param password the connection's password, which is only inspected to explain why Redis rejected it
 */
export function fromErrorReply(address: string, reply: Error, password?: string | null): MasterError {
  // Redis echoes the arguments of an unknown command, which may include a password or a lock token.
  const message = reply.message
    .replace(/,? with args beginning with.*/s, '')
    .replace(SCRIPT_LOCATION, '')
    .trimEnd();
  const text = message.replace(/^ERR /, '');
  const kind = REPLY_KINDS.find(([pattern]) => pattern.test(text))?.[1] ?? 'unexpected';
  const [code = ''] = message.split(' ', 1);
  // The server's text can be a long paragraph about HELLO, which would not help the user.
  if (kind === 'no-password') return new MasterError(address, kind, NO_PASSWORD, false, code);
  const hasStrayNewline = kind === 'wrong-password' && /[\r\n]$/.test(password ?? '');
  const remedy = hasStrayNewline
    ? 'the configured password ends in a newline, so try trimming it'
    : REPLY_REMEDIES[kind];
  const explained = remedy === undefined ? message : `${message.replace(/\.$/, '')}; ${remedy}`;
  return new MasterError(address, kind, explained, false, code);
}

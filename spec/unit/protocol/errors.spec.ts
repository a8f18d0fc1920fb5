import { expect } from 'chai';
import { fromSocketError } from '../../../lib/master/connection/socketErrors';
import { fromErrorReply, isKeySpecific, MasterError, type MasterErrorKind } from '../../../lib/protocol/errors';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);
const SHA = 'caeeee01384f6b04384c56d69c27aa65287fb306';
/** How Redis 6 reports a command that failed inside a script. */
const redis6 = (error: string): string => `ERR Error running script (call to f_${SHA}): @user_script:3: ${error}`;
/** How Redis 6 reports a command that it rejected inside a script, without running it. */
const redis6Early = (error: string): string => redis6(`@user_script: 3: ${error}`);
/** What a script in Redis 6 returns when it has caught the error. */
const redis6Caught = (error: string): string => `@user_script: 19: ${error}  `;
const redis7 = (error: string): string => `${error} script: ${SHA}, on @user_script:3.`;
/** The script location that a server adds to an error. It must not appear in the message. */
const NOISE = / script: \w{40}, on @user_script:3\.$|^(?:ERR Error running script .*)?@user_script: ?\d+: -?| +$/g;

const OOM = "OOM command not allowed when used memory > 'maxmemory'.";
const READONLY = "READONLY You can't write against a read only replica.";
const MISCONF =
  'MISCONF Redis is configured to save RDB snapshots, but it is currently not able to persist on disk. Commands that ' +
  'may modify the data set are disabled, because this instance is configured to report errors during writes if RDB ' +
  'snapshotting fails (stop-writes-on-bgsave-error option). Please check the Redis logs for details about the RDB error.';
const MISCONF_AOF = 'MISCONF Errors writing to the AOF file: No space left on device';
const WRONGTYPE = 'WRONGTYPE Operation against a key holding the wrong kind of value';
const NO_COMMAND_IN_SCRIPT = "The user executing the script can't run this command or subcommand";
const NO_KEY_IN_SCRIPT =
  "The user executing the script can't access at least one of the keys mentioned in the command arguments";

/** Error replies as different servers word them. Redis 8 uses the same texts as 7.2. */
const REPLIES: readonly (readonly [MasterErrorKind, servers: string, reply: string])[] = [
  ['loading', 'Redis', 'LOADING Redis is loading the dataset in memory'],
  ['loading', 'Valkey', 'LOADING Valkey is loading the dataset in memory'],
  ['wrong-password', 'Redis 6 and later', 'WRONGPASS invalid username-password pair or user is disabled.'],
  ['wrong-password', 'Redis 5', 'ERR invalid password'],
  ['no-password', 'Redis', 'NOAUTH Authentication required.'],
  [
    'no-password',
    'Redis 6 and later, to HELLO',
    'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option ' +
      'can be used to authenticate the client and select the RESP protocol version at the same time',
  ],
  ['no-permission', 'Redis 6', "NOPERM this user has no permissions to run the 'evalsha' command or its subcommand"],
  [
    'no-permission',
    'Redis 6 and 7.0',
    'NOPERM this user has no permissions to access one of the keys used as arguments',
  ],
  ['no-permission', 'Redis 7.2 and 8', "NOPERM User locker has no permissions to run the 'evalsha' command"],
  ['no-permission', 'Redis 7.2 and 8', 'NOPERM No permissions to access a key'],
  ['no-permission', 'Redis 6, in a script', redis6Early(NO_COMMAND_IN_SCRIPT)],
  ['no-permission', 'Redis 6, in a script', redis6Early(NO_KEY_IN_SCRIPT)],
  ['no-permission', 'Redis 7.0, in a script', redis7(`ERR ${NO_COMMAND_IN_SCRIPT}`)],
  ['no-permission', 'Redis 7.0, in a script', redis7(`ERR ${NO_KEY_IN_SCRIPT}`)],
  [
    'no-permission',
    'Redis 7.2 and 8, in a script',
    redis7("ERR ACL failure in script: User locker has no permissions to run the 'set' command"),
  ],
  [
    'no-permission',
    'Redis 7.2 and 8, in a script',
    redis7('ERR ACL failure in script: No permissions to access a key'),
  ],
  ['read-only', 'Redis', READONLY],
  ['read-only', 'Redis 6, in a script', redis6Early(`-${READONLY}`)],
  ['read-only', 'Redis 6, caught by a script', redis6Caught(`-${READONLY}`)],
  ['read-only', 'Dragonfly, in a script', `ERR Error running script (call to ${SHA}): @user_script:3: -${READONLY}`],
  ['read-only', 'Redis 7 and 8, in a script', redis7(READONLY)],
  ['not-persisting', 'Redis', MISCONF],
  ['not-persisting', 'Redis', MISCONF_AOF],
  ['not-persisting', 'Redis 6, in a script', redis6Early(`-${MISCONF}`)],
  ['not-persisting', 'Redis 6, in a script', redis6Early(`-${MISCONF_AOF}`)],
  ['not-persisting', 'Redis 6, caught by a script', redis6Caught(`-${MISCONF}`)],
  ['not-persisting', 'Redis 7 and 8, in a script', redis7(MISCONF)],
  ['out-of-memory', 'Redis', OOM],
  ['out-of-memory', 'Redis 6, in a script', redis6Early(`-${OOM}`)],
  ['out-of-memory', 'Redis 6, caught by a script', redis6Caught(`-${OOM}`)],
  ['no-permission', 'Redis 6, caught by a script', redis6Caught(NO_COMMAND_IN_SCRIPT)],
  ['out-of-memory', 'Redis 7 and 8, in a script', redis7(OOM)],
  ['too-many-clients', 'Redis', 'ERR max number of clients reached'],
  ['too-many-clients', 'Redis 7.2 and later, in a cluster', 'ERR max number of clients + cluster connections reached'],
  ['foreign-key', 'Redis', WRONGTYPE],
  ['foreign-key', 'Redis 6, in a script', redis6(WRONGTYPE)],
  ['foreign-key', 'Redis 7 and 8, in a script', redis7(WRONGTYPE)],
  ['unknown-command', 'Redis', "ERR unknown command 'EVALSHA'"],
  ['unexpected', 'Redis', 'BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.'],
  ['cluster-shard', 'Redis', 'CLUSTERDOWN Hash slot not served'],
  ['cluster-down', 'Redis', 'CLUSTERDOWN The cluster is down'],
  ['cluster-down', 'Redis', 'CLUSTERDOWN The cluster is down and only accepts read commands'],
  ['cluster-down', 'Redis, while it moves slots', 'ASK 3999 127.0.0.1:6381'],
  ['cluster-down', 'Redis, while it moves slots', 'TRYAGAIN Multiple keys request during rehashing of slot'],
  ['cluster-shard', 'Redis', 'MOVED 3999 127.0.0.1:6381'],
  ['cross-slot', 'Redis', "CROSSSLOT Keys in request don't hash to the same slot"],
  ['too-few-replicas', 'Redis', 'NOREPLICAS Not enough good replicas to write.'],
  ['unexpected', 'a proxy', ''],
  ['unexpected', 'a proxy', 'the upstream OOM is not the first word'],
];

const SOCKETS: readonly (readonly [MasterErrorKind, code: string, message: string])[] = [
  ['unreachable', 'ECONNREFUSED', 'connect ECONNREFUSED 127.0.0.1:6381'],
  ['unreachable', 'ECONNRESET', 'read ECONNRESET'],
  ['unreachable', 'EPIPE', 'write EPIPE'],
  ['unreachable', 'ETIMEDOUT', 'connect ETIMEDOUT'],
  ['unreachable', 'EHOSTUNREACH', 'connect EHOSTUNREACH 10.0.0.1:6379'],
  ['unreachable', 'ENETUNREACH', 'connect ENETUNREACH 10.0.0.1:6379'],
  ['unreachable', 'ENOTFOUND', 'getaddrinfo ENOTFOUND redis-a'],
  ['unreachable', 'EAI_AGAIN', 'getaddrinfo EAI_AGAIN redis-a'],
  ['unreachable', 'ENOENT', 'connect ENOENT /run/redis.sock'],
  ['unreachable', 'EACCES', 'connect EACCES /run/redis.sock'],
  ['certificate', 'CERT_HAS_EXPIRED', 'certificate has expired'],
  ['certificate', 'CERT_NOT_YET_VALID', 'certificate is not yet valid'],
];

const openSsl = (reason: string): string =>
  `80ECEA0B9E7F0000:error:0A00045C:SSL routines:ssl3_read_bytes:${reason}:../deps/openssl/ssl/record/rec_layer_s3.c:1601:SSL alert number 116\n`;

/** TLS errors as Node reports them, each with the setting or the term that the library's message must name. */
const TLS: readonly (readonly [code: string, message: string, name: string])[] = [
  ['ERR_TLS_CERT_ALTNAME_INVALID', "Hostname/IP does not match certificate's altnames", 'tls.servername'],
  ['DEPTH_ZERO_SELF_SIGNED_CERT', 'self-signed certificate', 'tls.ca'],
  ['SELF_SIGNED_CERT_IN_CHAIN', 'self-signed certificate in certificate chain', 'tls.ca'],
  ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'unable to verify the first certificate', 'tls.ca'],
  ['UNABLE_TO_GET_ISSUER_CERT_LOCALLY', 'unable to get local issuer certificate', 'tls.ca'],
  ['ERR_SSL_WRONG_VERSION_NUMBER', openSsl('wrong version number'), 'TLS'],
  ['ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED', openSsl('tlsv13 alert certificate required'), 'tls.key'],
  ['ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', openSsl('tlsv1 alert unknown ca'), 'tls.cert'],
  ['ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED', openSsl('ssl/tls alert certificate expired'), 'tls.cert'],
  ['ERR_SSL_UNSUPPORTED_PROTOCOL', openSsl('unsupported protocol'), 'tls-protocols'],
  ['ERR_SSL_SSL/TLS_ALERT_HANDSHAKE_FAILURE', openSsl('ssl/tls alert handshake failure'), 'tls-ciphers'],
  // The error for a failed write contains OpenSSL's text, but does not have an OpenSSL code.
  ['EPROTO', `write EPROTO ${openSsl('bad record type')}`, 'bad record type'],
];

describe('MasterError', () => {
  it('omits the line of the script that Valkey 9.1 appends without a SHA-1', () => {
    const reply = "OOM command not allowed when used memory > 'maxmemory'.";
    const messageOf = (text: string): string => fromErrorReply('a:6379', new Error(text)).message;
    expect(messageOf(`${reply} script: on @user_script:3.`)).to.equal(messageOf(reply));
  });

  for (const [kind, servers, reply] of REPLIES) {
    it(`has the kind ${kind} for the reply of ${servers}: ${reply.slice(0, 120)}`, () => {
      const error = fromErrorReply('a:6379', Object.assign(new Error(reply), { name: 'ReplyError' }));
      const message = reply.replace(NOISE, '');

      expect(error.message).not.to.match(/user_script|[0-9a-f]{40}/);
      expect([error.kind, error.address]).to.eql([kind, 'a:6379']);
      // A remedy may follow the server's text, in place of its final period.
      const hasRemedy = error.message.startsWith(`${message.replace(/\.$/, '')}; `);
      if (kind === 'no-password') expectWording(error.message, kind).to.include('NOAUTH');
      else if (!hasRemedy) expect(error.message).to.equal(message);
    });
  }

  it('distinguishes an error about particular keys from one about a command', () => {
    const isAboutKeys = (reply: string): boolean => isKeySpecific(fromErrorReply('a:1', new Error(reply)).message);

    expect(isAboutKeys("CROSSSLOT Keys in request don't hash to the same slot")).to.equal(true);
    expect(isAboutKeys('NOPERM No permissions to access a key')).to.equal(true);
    expect(isAboutKeys("NOPERM User app has no permissions to run the 'evalsha' command")).to.equal(false);
  });

  it('omits the arguments that Redis echoes, which may include a password', () => {
    const reply = "ERR unknown command 'auth', with args beginning with: 's3cret' ";

    expect(fromErrorReply('a:6379', new Error(reply)).message).to.equal("ERR unknown command 'auth'");
  });

  for (const [kind, code, message] of SOCKETS) {
    it(`has the kind ${kind} for a socket with ${code} (${message})`, () => {
      const error = fromSocketError('a:6379', Object.assign(new Error(message), { code }), null);

      expect([error.kind, error.message, error.address]).to.eql([kind, message, 'a:6379']);
    });
  }

  for (const [code, message, name] of TLS) {
    it(`has the kind certificate and a readable message for a socket with ${code}`, () => {
      const error = fromSocketError('a:6379', Object.assign(new Error(message), { code }), null);

      expect(error.kind).to.equal('certificate');
      expectWording(error.message, code).to.include(name);
    });
  }

  it('recognizes TLS on a plain port, and a plain connection on a TLS port', () => {
    const reset = Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
    const timeout = Object.assign(new Error('connect ETIMEDOUT'), { code: 'ETIMEDOUT' });
    const alert = new Error('Unknown RESP type 21 "\x15". Please report this.');
    const [handshake, unanswered] = ['tls-handshake', 'unanswered'] as const;

    expectWording(fromSocketError('a', reset, handshake).message, 'a reset in the handshake').to.include('TLS');
    expectWording(fromSocketError('a', timeout, handshake).message, 'a timeout in the handshake').to.include('TLS');
    for (const error of [reset, new Error()]) {
      const { kind, message } = fromSocketError('a', error, unanswered);
      expect(kind).to.equal('unreachable');
      expect(message, 'both possible causes').to.include('TLS').and.to.include('HELLO');
    }
    expect(fromSocketError('a', alert, null)).to.include({ kind: 'not-redis' });
    expectWording(fromSocketError('a', alert, null).message, 'a TLS alert as a reply').to.include('TLS');
    expect(fromSocketError('a', timeout, null).message).to.equal('connect ETIMEDOUT');
  });

  it('has the kind unreachable for a closed connection, whatever the message of ioredis is', () => {
    for (const message of ['Connection is closed.', "Stream isn't writeable and enableOfflineQueue options is false"]) {
      const error = fromSocketError('a:6379', new Error(message), null);
      expect(error).to.include({ kind: 'unreachable', address: 'a:6379' });
      expectWording(error.message, 'a closed connection');
    }
  });

  it('uses the message of the first error in an AggregateError', () => {
    const errors = ['::1', '127.0.0.1'].map((host) => new Error(`connect ECONNREFUSED ${host}:6379`));
    const error = fromSocketError(
      'localhost:6379',
      Object.assign(new AggregateError(errors), { code: 'ECONNREFUSED' }),
      null,
    );

    expect([error.kind, error.message]).to.eql(['unreachable', 'connect ECONNREFUSED ::1:6379']);
  });

  it('is an Error with a name, since redlock would not settle otherwise', () => {
    const error = new MasterError('a:6379', 'timeout', 'no answer');

    expect(error).to.be.instanceOf(Error);
    expect(error.name).to.equal('MasterError');
  });
});

describe('The remedy for an error reply', () => {
  for (const [reply, name] of [
    ["READONLY You can't write against a read only replica.", 'Sentinels'],
    ["OOM command not allowed when used memory > 'maxmemory'.", 'flush'],
    ['WRONGTYPE Operation against a key holding the wrong kind of value', 'key_prefix'],
    ["CROSSSLOT Keys in request don't hash to the same slot", 'key_prefix'],
  ] as const) {
    it(`includes the precaution that makes it safe to follow: ${reply}`, () => {
      expectWording(fromErrorReply('a:6379', new Error(reply)).message, reply.split(' ')[0]).to.include(name);
    });
  }
});

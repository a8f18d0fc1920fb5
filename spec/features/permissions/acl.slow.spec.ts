import { execFileSync } from 'node:child_process';
import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import type { MasterStatus, RedisLock } from '../../../lib';
import { addressesOf, LONG, thrownBy, useLocks, collectWarnings } from '../../support/locks';
import { untilReady } from '../../support/readiness';
import { RedisServer } from '../../support/RedisServer';
import { useSlowRecoveries } from '../../support/slowRecoveries';
import { until } from '../../support/until';

const PASSWORD = 'few-rights';
/** The only keys that the user may access: the locks, by their prefix, and the guard record. */
const KEYS = ['~app:*', '~redlock:guard'];
/** The commands that a lock and its scripts need. */
const COMMANDS = [
  ...['info', 'client|id', 'client|info', 'client|kill', 'script|load', 'evalsha', 'eval'],
  ...['get', 'set', 'del', 'exists', 'type', 'pttl', 'time', 'hget', 'hmget', 'hset', 'scan', 'getrange'],
].map((command) => `+${command}`);
const MINIMAL_RULES = [...KEYS, ...COMMANDS];
/** Without this permission, the lock works, and warns when it would have used the command. */
const WARNS_ON_USE = '+client|kill';
/** Without this permission, the lock works, and warns immediately. */
const WARNS_AT_OPEN = '+client|id';
/** These permissions are not needed. */
const OPTIONAL = ['+client|info', '+script|load'];
/** These permissions are needed only after a master has lost its data. */
const FOR_RECOVERY = ['+scan', '+getrange'];
const FOR_RESTART_GUARD = ['~redlock:guard', '+hget', '+hmget', '+hset', '+time', ...FOR_RECOVERY];

const without = (...permissions: readonly string[]): readonly string[] =>
  MINIMAL_RULES.filter((item) => !permissions.includes(item));
/** Returns a pattern for a missing permission, which is reported either in Redis's words or as an ACL rule. */
const patternFor = (permission: string): string =>
  permission.startsWith('~') ? permission.replace('*', '\\*') : `['+]${permission.slice(1).split('|')[0]}\\b`;

describe('The ACL permissions of a lock', function () {
  this.timeout(300_000);

  const locks = useLocks();
  useSlowRecoveries();
  let servers: readonly RedisServer[] = [];
  let warnings: string[] = [];

  before(async () => {
    servers = await Promise.all([0, 1, 2].map(() => RedisServer.start()));
  });
  afterEach(async () => {
    warnings = [];
    await Promise.all(servers.map((server) => server.command('ACL', 'DELUSER', 'app')));
    await Promise.all(servers.map((server) => server.command('FLUSHALL')));
    await Promise.all(servers.map((server) => server.command('SCRIPT', 'FLUSH')));
  });
  after(async () => {
    await Promise.all(servers.map((server) => server.stop()));
  });

  const setAclRules = async (rules: readonly string[], targets = servers): Promise<void> => {
    const line = ['reset', 'on', `>${PASSWORD}`, ...rules];
    await Promise.all(targets.map((server) => server.command('ACL', 'SETUSER', 'app', ...line)));
  };
  const create = (options: object = {}, targets = servers): RedisLock => {
    return locks.create(
      {
        connections: addressesOf(targets),
        credential: { username: 'app', password: PASSWORD },
        // With long timeouts, a test passes only if the instance detects a missing permission without waiting.
        options: { key_prefix: 'app:', connect_timeout: LONG, node_timeout: LONG / 2, ...options },
      },
      collectWarnings(warnings),
    );
  };

  /** Returns the IDs of the user's connections to each master. */
  const connections = (): Promise<readonly (readonly string[])[]> =>
    Promise.all(
      servers.map(async (server) => {
        const lines = String(await server.command('CLIENT', 'LIST')).split('\n');
        return lines.filter((line) => line.includes(' user=app ')).map((line) => line.split(' ')[0] ?? '');
      }),
    );

  /** Exercises acquire, release, recovery and reconnection, and throws if any warning mentions a permission. */
  const exerciseLock = async (): Promise<void> => {
    const [lock, other] = [create(), create()];
    await lock.open('123');
    await other.open('123');
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    expect(await other.tryAcquireLock('123', 'key', LONG)).to.equal(false);
    await lock.releaseLock('123', 'key');
    await Promise.all(servers.map((server) => server.command('SCRIPT', 'FLUSH')));
    expect(await other.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    await other.releaseLock('123', 'key');
    // The instance reconnects to a server that has lost its scripts.
    await untilReady(other);
    const [first] = servers;
    await first?.command('FLUSHALL');
    await other.acquireLock('123', 'another key', LONG);
    await until(() => other.getStatus().masters[0]?.state === 'recovering', 'the master is recovering');
    await until(() => other.getStatus().masters[0]?.state === 'ready', 'the master is ready');
    expect(await first?.command('EXISTS', 'app:another key')).to.equal(1);
    const before = await connections();
    await Promise.all(servers.map((server) => server.command('CLIENT', 'KILL', 'TYPE', 'normal')));
    const areNew = async (): Promise<boolean> =>
      (await connections()).every((ids, index) => !ids.some((id) => before[index]?.includes(id)) && ids.length > 0);
    await until(areNew, 'the instance has reconnected');
    await untilReady(other);
    await other.releaseLock('123', 'another key');
    const permissionWarnings = warnings.filter((message) => /permi|does not allow/.test(message));
    if (permissionWarnings.length > 0) throw new Error(`no-permission: ${permissionWarnings.join('; ')}`);
  };

  it('are sufficient as documented', async () => {
    await setAclRules(MINIMAL_RULES);
    await exerciseLock();
  });

  for (const permission of without(WARNS_ON_USE, WARNS_AT_OPEN, ...OPTIONAL, ...FOR_RECOVERY)) {
    it(`are insufficient without ${permission}, and open names it for every master`, async () => {
      await setAclRules(without(permission));
      const { details } = await thrownBy(create().open('123'), ConnectionException, 'NO_QUORUM');
      for (const { port } of servers) {
        expect(details.getAsString('masters')).to.match(
          new RegExp(`127\\.0\\.0\\.1:${port}: no-permission \\([^;]*${patternFor(permission)}`),
        );
      }
    });
  }

  for (const permission of OPTIONAL) {
    it(`are sufficient without ${permission}`, async () => {
      await setAclRules(without(permission));
      const lock = create();
      await lock.open('123');
      expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    });
  }

  for (const permission of FOR_RECOVERY) {
    it(`are sufficient without ${permission} until a master has to recover`, async () => {
      await setAclRules(without(permission));
      const lock = create();
      await lock.open('123');
      await untilReady(lock);
      await servers[0]?.command('FLUSHALL');
      expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
      const first = (): MasterStatus | undefined => lock.getStatus().masters[0];
      const reason = /^recovering: may have lost locks; restoring them failed and will be retried: 127\.0\.0\.1:\d+: /;
      await until(() => reason.test(first()?.lastError ?? ''), 'the reason is reported');
      expect(first()?.state).to.equal('recovering');
      await setAclRules(MINIMAL_RULES);
      await until(() => first()?.state === 'ready', 'the master is ready');
      expect(await servers[0]?.command('EXISTS', 'app:key')).to.equal(1);
    });
  }

  it('are sufficient for a recovery, even if the masters have other keys that the user may not read', async () => {
    await setAclRules(MINIMAL_RULES);
    const lock = create();
    await lock.open('123');
    await untilReady(lock);
    await lock.acquireLock('123', 'key', 10 * LONG);
    for (const [index, server] of servers.entries()) {
      await Promise.all(servers.map((target) => target.command('SET', 'of others', 'a value', 'PX', 10 * LONG)));
      await until(async () => (await server.command('EXISTS', 'app:key')) === 1, 'the master has the lock');
      await server.command('FLUSHALL');
      expect(await lock.tryAcquireLock('123', `key ${index}`, LONG)).to.equal(true);
      const master = (): MasterStatus | undefined => lock.getStatus().masters[index];
      await until(() => master()?.state === 'recovering', 'the master is recovering');
      // This timeout is far shorter than the guard, so the master must have recovered by copy.
      await until(() => master()?.state === 'ready', 'the master is ready', LONG / 4);
      expect(await server.command('EXISTS', 'app:key')).to.equal(1);
    }
  });

  it('have to cover all locks before a master can recover', async () => {
    await setAclRules(MINIMAL_RULES);
    const prefixed = { key_prefix: '', notify: false };
    await setAclRules([...without('~app:*'), '~orders/*', '~bills/*']);
    const holder = create(prefixed);
    await holder.open('123');
    await untilReady(holder);
    await holder.acquireLock('123', 'bills/17', LONG);
    for (const server of servers) {
      await until(async () => (await server.command('EXISTS', 'bills/17')) === 1, 'the master has the lock');
    }
    await setAclRules([...without('~app:*'), '~orders/*']);
    const lock = create(prefixed);
    await lock.open('123');
    await servers[0]?.command('FLUSHALL');
    await lock.acquireLock('123', 'orders/17', LONG);
    const first = (): MasterStatus | undefined => lock.getStatus().masters[0];
    await until(() => /restoring them failed/.test(first()?.lastError ?? ''), 'the failed copy is reported');
    expect(first()?.state).to.equal('recovering');
    await setAclRules([...without('~app:*'), '~orders/*', '~bills/*']);
    await until(() => first()?.state === 'ready', 'the master is ready');
    expect(await servers[0]?.command('EXISTS', 'bills/17')).to.equal(1);
  });

  it(`cause a warning without ${WARNS_ON_USE} when it would be used`, async () => {
    await setAclRules(without(WARNS_ON_USE));
    const thrown: unknown = await exerciseLock().catch((error: unknown) => error);
    expect(thrown).to.be.instanceOf(Error).with.property('message').that.includes('CLIENT KILL');
  });

  it('are sufficient once the rules in the warning about CLIENT ID are granted', async () => {
    const rules = without('+client|id', '+client|info', '+client|kill');
    await setAclRules(rules);
    const lock = create();
    await lock.open('123');
    await lock.close('123');
    const advised = warnings.find((message) => message.includes('CLIENT ID'))?.match(/\+client\|\w+/g) ?? [];
    warnings.length = 0;

    await setAclRules([...rules, ...advised]);
    await exerciseLock();
  });

  it('are listed in NO_QUORUM only if they are missing', async () => {
    await setAclRules(without('~app:*', '+pttl', '+hset'));
    const { details } = await thrownBy(create({ notify: false }).open('123'), ConnectionException, 'NO_QUORUM');
    for (const { port } of servers) {
      expect(details.getAsString('masters')).to.include(
        `127.0.0.1:${port}: no-permission (the ACL user lacks ~app:* +pttl +hset: run this command, followed by ACL SAVE, or by CONFIG REWRITE if there is no ACL file: ` +
          "ACL SETUSER app '~app:*' +pttl +hset)",
      );
    }
  });

  /** Returns the message with which `open` fails because of missing permissions. */
  const messageOf = async (options: object, db = 0): Promise<string> => {
    const [server] = servers;
    const connections = addressesOf([server ?? expect.fail('there is no server')]).map((item) => ({ ...item, db }));
    const credential = { username: 'app', password: PASSWORD };
    const lock = locks.create({ connections, credential, options: { key_prefix: 'app:', ...options } });
    return (await thrownBy(lock.open('123'), ConnectionException, 'NO_QUORUM')).message;
  };
  /**
   * Returns the rules in the suggested command as a shell parses them, which matters because `&` is a shell operator.
   */
  const suggestedRules = (message: string): readonly string[] => {
    const [, line = ''] = /: (ACL SETUSER .*?)(?:\)?$|\. The user also)/.exec(message) ?? [];
    const words = execFileSync('sh', ['-c', `printf '%s\\n' ${line}`], { encoding: 'utf8' });
    return words.trim().split('\n').slice(3);
  };

  it('are listed in one ACL SETUSER command, with those for waiting', async () => {
    await setAclRules(['+exists', '+hget', '+zrank', '+publish', '+select']);
    const message = await messageOf({});
    const permissions = [
      ...['+evalsha', '+eval', '~app:*', '+get', '+set', '+del', '+type', '+pttl'],
      ...['~redlock:guard', '+hmget', '+hset', '+time'],
      ...[
        '+info',
        '+client|id',
        '+client|info',
        '+client|kill',
        '+script|load',
        '~redlock:waiting:*',
        '+zpopmin',
        '+zadd',
        '+pexpire',
      ],
      ...['+zrange', '+zrem', '&redlock:free:*', '+pubsub|numsub', '+subscribe'],
    ];
    expect(suggestedRules(message)).to.have.members(permissions);
    expect(message).to.include('the ACL user lacks +eval +evalsha ');
    expect(message).to.include(', and the optional +client|id +client|info +client|kill +script|load ');
    expect(message).to.include(
      '&redlock:free:* +pubsub|numsub +subscribe; run this command, followed by ACL SAVE, or by CONFIG REWRITE if there is no ACL file: ACL SETUSER app ',
    );

    const [server] = servers;
    await server?.command('ACL', 'SETUSER', 'app', ...suggestedRules(message));
    const lock = create({}, servers.slice(0, 1));
    await lock.open('123');
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    expect(warnings).to.deep.equal([]);
  });

  for (const prefix of ['a*b:', 'app[1]:', 'my app:', "it's:", 'tenant "x":', `a'$HOME"\\`, '$HOME&`;:']) {
    it(`are listed in a valid command with the prefix ${prefix}`, async () => {
      await setAclRules(without('~app:*', '+pttl'));
      const options = { notify: false, key_prefix: prefix };
      await servers[0]?.command('ACL', 'SETUSER', 'app', ...suggestedRules(await messageOf(options)));
      const lock = create(options, servers.slice(0, 1));
      await lock.open('123');
      expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
      const dryRun = await servers[0]?.command('ACL', 'DRYRUN', 'app', 'GET', 'axxb:secret');
      expect(dryRun).to.match(/has no permissions/);
    });
  }

  it('include SELECT in that command when the lock uses a database', async () => {
    await setAclRules([...without('+get'), '-select']);
    expect(suggestedRules(await messageOf({ notify: false }, 3))).to.have.members(['+get', '+select']);
  });

  it('are listed in two steps when the first missing ones hide others', async () => {
    await setAclRules([]);
    const message = await messageOf({ notify: false });
    expect(suggestedRules(message)).to.include('+get').and.not.to.include('~app:*');
    expect(message).to.include('. The user also needs ~app:* ~redlock:guard, which cannot be checked');
    const [server] = servers;
    await server?.command('ACL', 'SETUSER', 'app', ...suggestedRules(message));
    expect(suggestedRules(await messageOf({ notify: false }))).to.have.members(['~app:*', '~redlock:guard']);
  });

  it('are checked without a write', async () => {
    await setAclRules([...without('+set'), '+zadd', '+publish', '~redlock:waiting:*', '&redlock:free:*']);
    await messageOf({});
    expect(await servers[0]?.command('KEYS', '*')).to.deep.equal([]);
  });

  it('may be insufficient on a minority, which has no vote until they are granted', async () => {
    await setAclRules(MINIMAL_RULES);
    await setAclRules(without('+set'), servers.slice(0, 1));
    const lock = create({ notify: false });
    await lock.open('123');
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    const reason =
      'the ACL user lacks +set; run this command, followed by ACL SAVE, or by CONFIG REWRITE if there is no ACL file: ACL SETUSER app +set';
    const named = `no-permission (${reason})`;
    expect(warnings).to.deep.equal([`Redis master 127.0.0.1:${servers[0]?.port} cannot vote: ${named}`]);
    expect(lock.getStatus().masters.map(({ state }) => state)).to.deep.equal(['unavailable', 'ready', 'ready']);
    expect(lock.getStatus().masters[0]?.lastError).to.equal(`no-permission: ${reason}`);

    await setAclRules(MINIMAL_RULES, servers.slice(0, 1));
    await until(() => lock.getStatus().masters[0]?.state !== 'unavailable', 'the master is available');
  });

  it('need not include the guard record if the restart guard is off', async () => {
    await setAclRules(without(...FOR_RESTART_GUARD));
    const lock = create({ restart_guard: 0 });
    await lock.open('123');
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
  });

  for (const permission of ['+eval', '+evalsha']) {
    it(`are insufficient without ${permission}, also when the restart guard is off`, async () => {
      await setAclRules(MINIMAL_RULES);
      await create({ restart_guard: 0 }).open('123');
      await setAclRules(without(permission));
      const thrown = await thrownBy(create({ restart_guard: 0 }).open('123'), ConnectionException, 'NO_QUORUM');
      expect(thrown.message).to.match(new RegExp(`: no-permission \\([^;]*${patternFor(permission)}`));
    });
  }

  it('need not include reading locks on a single master', async () => {
    await setAclRules(without(...FOR_RECOVERY));
    const lock = create({}, servers.slice(0, 1));
    await lock.open('123');
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
  });

  it('may cover only some keys when there is no key prefix', async () => {
    const permissions = [...without('~app:*'), '~orders/*'];
    await setAclRules(permissions);
    const lock = create({ key_prefix: '' });
    await lock.open('123');
    expect(await lock.tryAcquireLock('123', 'orders/17', LONG)).to.equal(true);
    const refused = lock.tryAcquireLock('123', 'bills/17', LONG);
    expect((await thrownBy(refused, ConnectionException, 'NO_QUORUM')).message).to.match(/: no-permission \(.*key/);

    await setAclRules(permissions.filter((permission) => permission !== '+set'));
    const { message } = await thrownBy(create({ key_prefix: '' }).open('123'), ConnectionException, 'NO_QUORUM');
    expect(message).to.include('no-permission (the ACL user lacks +set, and the optional +zrank ');
  });

  it('are checked without changing any data', async () => {
    const [server] = servers;
    const changes = async (): Promise<string | undefined> =>
      /rdb_changes_since_last_save:\d+/.exec(String(await server?.command('INFO', 'persistence')))?.[0];
    await setAclRules(MINIMAL_RULES);
    const before = await changes();
    await create({ restart_guard: 0 }).open('123');
    expect(await changes())
      .to.equal(before)
      .and.not.to.equal(undefined);

    await create().open('123');
    // The order of the fields may differ.
    const guardRecord = async (): Promise<unknown[]> =>
      ((await server?.command('HGETALL', 'redlock:guard')) as unknown[]).sort();
    const admitted = await guardRecord();
    await create().open('123');
    expect(await guardRecord())
      .to.deep.equal(admitted)
      .and.not.to.deep.equal([]);
    expect(await server?.command('KEYS', '*')).to.deep.equal(['redlock:guard']);
  });

  it('are reported per master in NO_QUORUM, along with a wrong password on another master', async () => {
    await setAclRules(['~app:*', ...COMMANDS], servers.slice(0, 1));
    await setAclRules([...KEYS, ...COMMANDS.filter((command) => command !== '+set')], servers.slice(1, 2));
    await setAclRules(MINIMAL_RULES, servers.slice(2));
    await servers[2]?.command('ACL', 'SETUSER', 'app', 'resetpass', '>another');
    const { message } = await thrownBy(create().open('123'), ConnectionException, 'NO_QUORUM');
    const [first, second, third] = servers.map(({ port }) => `127.0.0.1:${port}`);

    expect(message).to.include(`${first}: no-permission (the ACL user lacks ~redlock:guard, and `);
    expect(message).to.match(new RegExp(`${second}: no-permission \\(the ACL user lacks \\+set, and `));
    expect(message).to.match(new RegExp(`${third}: wrong-password \\(`));
    expect(message).not.to.include(PASSWORD);
  });
});

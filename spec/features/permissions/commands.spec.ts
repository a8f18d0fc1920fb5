import { expect } from 'chai';
import { ConfigException, ConnectionException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import type { RunScript } from '../../../lib/protocol/Script';
import { parseServerInfo, type ServerInfo } from '../../../lib/protocol/ServerInfo';
import { withSubstituteRunId } from '../../../lib/master/substituteRunId';
import { readGuardRecord } from '../../../lib/protocol/guardScripts';
import { ownMembership } from '../../support/guardStates';
import { addressesOf, AS_DROP_IN, collectWarnings, FAILING_OPEN, LONG, thrownBy, useLocks } from '../../support/locks';
import { untilReady } from '../../support/readiness';
import { RedisServer } from '../../support/RedisServer';
import { useSlowRecoveries } from '../../support/slowRecoveries';
import { until } from '../../support/until';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);

/** Commands can be disabled with `rename-command`, and hosted services often disable some. */
describe('A server without one of the Redis commands', () => {
  const locks = useLocks();
  useSlowRecoveries();
  const servers: RedisServer[] = [];
  let warnings: string[] = [];
  afterEach(async () => {
    warnings = [];
    await Promise.all(servers.splice(0).map((server) => server.stop()));
  });

  async function without(...commands: readonly string[]): Promise<RedisServer> {
    const server = await RedisServer.start({ args: commands.flatMap((name) => ['--rename-command', name, '']) });
    servers.push(server);
    return server;
  }
  const create = (connections: readonly object[], options: object = {}): RedisLock => {
    const references = collectWarnings(warnings);
    return locks.create({ connections, options }, references);
  };

  for (const command of ['INFO', 'CLIENT', 'EVALSHA', 'SCRIPT']) {
    it(`is used without ${command}, with ${command === 'SCRIPT' ? 'no' : 'one'} warning`, async () => {
      const lock = create(addressesOf([await without(command)]));
      await lock.open('123');
      const lease = await lock.acquireLease('123', 'key', LONG, { fencing: true });
      await lease.extend(LONG);
      expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(false);
      expect((await lease.release()).kind).to.equal('released');

      const aboutServer = warnings.filter((warning) => warning.includes('127.0.0.1'));
      expect(aboutServer).to.have.length(command === 'SCRIPT' ? 0 : 1);
      if (command !== 'SCRIPT') expectWording(aboutServer, `without ${command}`).to.include(command);
    });
  }

  for (const [deployment, count, options, canPause] of [
    ['several masters', 2, AS_DROP_IN, true],
    ['one master', 1, {}, false],
    ['masters without a restart guard', 2, { restart_guard: 0 }, false],
  ] as const) {
    it(`causes ${canPause ? 'a' : 'no'} warning that a lack of INFO can stop locking on ${deployment}`, async () => {
      const masters = await Promise.all(Array.from({ length: count }, () => without('INFO')));
      await create(addressesOf(masters), options).open('123');
      const warning = warnings.find((text) => text.includes('INFO'));

      expectWording(warning, canPause ? 'locking can stop' : 'without INFO');
      expect(warning?.includes('+info')).to.equal(canPause);
    });
  }

  it('is refused without INFO as one of several masters', async () => {
    const lock = create(addressesOf([await without('INFO'), await without('INFO')]));
    const { message } = await thrownBy(lock.open('123'), ConnectionException, 'NO_QUORUM');

    expect(message).to.include('unknown-command (several masters need INFO');
  });

  for (const command of ['EVAL', 'TIME', 'HMGET', 'PTTL', 'SET']) {
    it(`is refused without ${command}, and the error names the command`, async () => {
      const lock = create(addressesOf([await without(command)]));
      const { message } = await thrownBy(lock.open('123'), ConnectionException, 'NO_QUORUM');

      expect(message).to.match(new RegExp(`unknown-command \\([^A-Z]* ${command}\\b`));
    });
  }

  describe('that cannot report its run id', () => {
    it('is distinguished from other servers that cannot report theirs', async () => {
      const lock = create(addressesOf([await without('INFO'), await without('INFO'), await without()]), AS_DROP_IN);
      await lock.open('123');
      await untilReady(lock);
      expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    });

    it('is recognized when two addresses lead to it', async () => {
      const { port } = await without('INFO');
      const connections = ['127.0.0.1', 'localhost'].map((host) => ({ host, port }));
      const lock = create(connections, { ...FAILING_OPEN, ...AS_DROP_IN });
      await thrownBy(lock.open('123'), ConfigException, 'DUPLICATE_MASTER');
    });

    it('has no vote after an empty restart until it has recovered', async () => {
      const nameless = await without('INFO');
      const lock = create(addressesOf([nameless, await without(), await without()]), AS_DROP_IN);
      await lock.open('123');
      await untilReady(lock);
      await nameless.restartEmpty();
      await until(() => lock.getStatus().masters[0]?.state === 'recovering', 'the master is recovering');
      await until(() => lock.getStatus().masters[0]?.state === 'ready', 'the master is ready');
    });

    it('remembers the identity from a process without INFO when one with INFO replaces it', async () => {
      const server = await without();
      const run: RunScript = ({ source }, keys, args) => server.command('EVAL', source, keys.length, ...keys, ...args);
      const identify = (info: string | null): Promise<ServerInfo> =>
        withSubstituteRunId(parseServerInfo(info, 1, null), 'A', run);
      const [undated, dated] = [await identify(null), await identify('uptime_in_seconds:100')];

      expect([undated.showsRestarts, dated.showsRestarts]).to.eql([false, true]);
      expect(dated.runId).not.to.equal(undated.runId);
      expect((await readGuardRecord('A', run, ownMembership('AB'), dated)).undatedRunId).to.equal(undated.runId);
    });
  });
});

import { expect } from 'chai';
import { spy } from 'sinon';
import type { RedisLock } from '../../../lib';
import { HostileMaster, type ReplyScript } from '../../support/HostileMaster';
import { addressesOf, collectWarnings, GENEROUS_TIMEOUTS, LONG, useLocks } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { until } from '../../support/until';
import { inBackground, rejectionOf } from '../../support/waiting';

const errorReply = (text: string): Buffer => Buffer.from(`-${text}\r\n`);

describe('A server with its own words for a denial', () => {
  const locks = useLocks();
  let backend: RedisServer;
  let server: HostileMaster;
  let warnings: string[];

  afterEach(() => Promise.all([server.stop(), backend.stop()]));

  /** @param disabled the commands that the real server behind the stand-in does not run */
  async function open(replyScript: ReplyScript, ...disabled: readonly string[]): Promise<RedisLock> {
    backend = await RedisServer.start({ args: disabled.flatMap((name) => ['--rename-command', name, '']) });
    server = await HostileMaster.start(replyScript, backend.port);
    warnings = [];
    const options = { ...GENEROUS_TIMEOUTS, connect_timeout: 5000 };
    return locks.open({ connections: addressesOf([server]), options }, collectWarnings(warnings));
  }

  /** Closes the connection, and replaces the reply to the third CLIENT command of each new one, which is the KILL. */
  function reconnectWith(killReply: () => Buffer | null): void {
    let count: number | null = null;
    server.replyScript = (command) => {
      if (command === 'HELLO') count = 0;
      if (count === null) return 'close';
      return command === 'CLIENT' && (count += 1) === 3 ? killReply() : null;
    };
  }

  for (const [command, text] of [
    ['HELLO', "ERR Command is not available: 'HELLO'"],
    ['INFO', 'ERR command is not allowed'],
    ['CLIENT', 'Command disallowed'],
    ['SCRIPT', 'UNSUPPORTED not in this plan'],
    ['EVALSHA', 'ERR command is not allowed'],
  ] as const) {
    it(`grants locks if it replies "${text}" to ${command}`, async () => {
      const lock = await open((name) => (name === command ? errorReply(text) : null), command);

      expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(true);
    });
  }

  it('lets waiters poll, with a warning, if it denies SUBSCRIBE', async () => {
    const lock = await open((name) => (name === 'SUBSCRIBE' ? errorReply('Command disallowed') : null), 'SUBSCRIBE');
    await backend.command('SET', 'key', 'other');
    const acquired = inBackground(lock.acquireLock(null, 'key', LONG, LONG));
    await until(() => warnings.some((warning) => warning.includes('SUBSCRIBE')), 'the denial is reported');
    await backend.command('DEL', 'key');

    await acquired;
  });

  it('grants locks after a reconnection, with a warning, if it denies only CLIENT KILL', async () => {
    const lock = await open(() => null);
    reconnectWith(() => errorReply("ERR Command is not available: 'CLIENT KILL'"));

    expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(true);
    expect(warnings.join()).to.include('CLIENT KILL');
  });

  for (const text of ['BUSY Redis is busy running a script', 'LOADING Redis is loading the dataset in memory']) {
    it(`is asked again to kill the previous connection after "${text}"`, async () => {
      const lock = await open(() => null);
      let kills = 0;
      reconnectWith(() => ((kills += 1) === 1 ? errorReply(text) : null));
      await until(() => lock.tryAcquireLock(null, 'key', LONG).catch(() => false), 'the lock is granted');

      expect(kills).to.equal(2);
      expect(warnings.join()).not.to.include('CLIENT');
    });
  }

  it('is sent the password with AUTH if it replies NOAUTH to HELLO, which is an error only without one', async () => {
    backend = await RedisServer.start({ args: ['--requirepass', 'secret', '--rename-command', 'HELLO', ''] });
    const reply = spy((name: string) => (name === 'HELLO' ? errorReply('NOAUTH Authentication required.') : null));
    server = await HostileMaster.start(reply, backend.port);
    const openWith = (login: string): Promise<RedisLock> =>
      locks.open({ uri: `redis://${login}127.0.0.1:${server.port}/3` }, collectWarnings([]));

    expect(String(await rejectionOf(openWith('')))).to.include('add the password');
    // A fallback would repeat the handshake, and give up RESP3 for nothing.
    expect(reply.withArgs('SELECT').callCount).to.be.at.most(reply.withArgs('HELLO').callCount);
    expect(String(await rejectionOf(openWith(':wrong@')))).to.include('WRONGPASS');
    expect(await (await openWith(':secret@')).tryAcquireLock(null, 'key', LONG)).to.equal(true);
  });
});

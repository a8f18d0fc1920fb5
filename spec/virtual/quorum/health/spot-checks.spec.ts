import { expect } from 'chai';
import { restore, spy } from 'sinon';
import type { RedisLock } from '../../../../lib';
import { Connection } from '../../../../lib/master/connection/Connection';
import { decode } from '../../../simulation/server/resp';
import { useVirtualMasters } from '../../../support/virtualMasters';

const QUIET = { logger: { warn() {}, error() {} } };

describe('In a minute, the checks of isReady()', () => {
  const masters = useVirtualMasters();

  /** The commands that the first master receives while the application asks ten times a second. */
  async function commandsWhile(ask: () => unknown): Promise<readonly unknown[]> {
    const receive = spy(masters.at(0), 'receive');
    for (let ms = 0; ms < 60_000; ms += 100) {
      ask();
      await masters.advance(100);
    }
    return receive.args.flatMap(([, text]) => decode(text).map(([name]) => name?.toLowerCase()));
  }

  function open(masterCount: number): Promise<RedisLock> {
    masters.disguiseTimers();
    return masters.open(QUIET, masterCount);
  }

  it('send four commands to a single master, which store nothing', async () => {
    const lock = await open(1);
    const keys = masters.at(0).keyspace.keys();

    expect(await commandsWhile(() => lock.isReady() || expect.fail('not ready'))).to.eql(['set', 'set', 'set', 'set']);
    expect(masters.at(0).keyspace.keys()).to.eql(keys);
  });

  it('send nothing if the application does not call it', async () => {
    const lock = await open(1);

    expect(await commandsWhile(() => lock.getStatus())).to.eql([]);
  });

  it('send nothing to several masters, which get heartbeats', async () => {
    const lock = await open(3);

    expect(await commandsWhile(() => lock.isReady())).not.to.include('set');
  });

  it('send nothing under fake timers', async () => {
    const lock = await masters.open(QUIET, 1);

    expect(await commandsWhile(() => lock.isReady())).to.eql([]);
  });

  it('send nothing while the master cannot vote', async () => {
    const lock = await open(1);
    masters.at(0).crash();
    await masters.advanceUntil(() => !lock.isReady());
    const call = spy(Connection.prototype, 'call');
    await commandsWhile(() => lock.isReady()).finally(() => call.restore());

    expect(call.callCount).to.equal(0);
  });
});

describe('A late check of isReady()', () => {
  const masters = useVirtualMasters();
  const NODE_TIMEOUT_MS = 500;

  /** Sends a check whose reply takes this long. Returns a function that tells whether a connection has been dropped. */
  async function startCheck(delayMs: number): Promise<[RedisLock, () => boolean]> {
    masters.disguiseTimers();
    const lock = await masters.open({ ...QUIET, node_timeout: NODE_TIMEOUT_MS }, 1);
    await masters.advance(16_000);
    const drop = spy(Connection.prototype, 'drop');
    masters.at(0).hang(delayMs);
    lock.isReady();
    return [lock, () => drop.called];
  }
  afterEach(() => restore());

  it('keeps the connection through a stall', async () => {
    const [lock, hasDropped] = await startCheck(800);
    await masters.advance(5_000);

    expect([hasDropped(), lock.isReady()]).to.eql([false, true]);
  });

  it('keeps it although a call that is not late yet has followed', async () => {
    const [lock, hasDropped] = await startCheck(800);
    await masters.advance(NODE_TIMEOUT_MS - 50);

    expect(await masters.run(lock.tryAcquireLock(null, 'key', 10_000))).to.equal(true);
    expect(hasDropped()).to.equal(false);
  });

  it('does not make a call wait longer for a dead connection', async () => {
    const [lock, hasDropped] = await startCheck(60_000);
    await masters.advance(100);
    lock.tryAcquireLock(null, 'key', 10_000).catch(() => {});
    await masters.advance(NODE_TIMEOUT_MS + 50);

    expect(hasDropped()).to.equal(true);
  });

  it('lets a call that expires together with it be resent on a new connection', async () => {
    masters.disguiseTimers();
    const lock = await masters.open({ ...QUIET, node_timeout: NODE_TIMEOUT_MS }, 1);
    await masters.advance(16_000);
    masters.delayReplies(masters.at(0), 60_000);
    const acquired = lock.isReady() && lock.tryAcquireLock(null, 'key', 10_000);
    await masters.advance(100);
    masters.stopDelaying(masters.at(0));

    expect(await masters.run(Promise.resolve(acquired))).to.equal(true);
  });

  it('still shows a hang', async () => {
    const [lock] = await startCheck(60_000);
    await masters.advance(4 * NODE_TIMEOUT_MS + 50);

    expect(lock.isReady()).to.equal(false);
  });
});

import dns from 'node:dns';
import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import { createSandbox } from 'sinon';
import type { Lease, RedisLock } from '../../../lib';
import { LONG, thrownBy, useLocks } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { countHolders, KEY } from './countHolders';

const NAME = 'locks.test';
const PASSWORD = 'of-the-locks';

/** The two servers have the same port at two loopback addresses, which needs Linux. */
describe('With a single master', () => {
  const locks = useLocks();
  const sandbox = createSandbox();
  let atOldAddress: RedisServer;
  let atNewAddress: RedisServer;
  /** The server whose address the resolver returns. */
  let resolved: RedisServer;

  beforeEach(async () => {
    const args = ['--requirepass', PASSWORD];
    resolved = atOldAddress = await RedisServer.start({ args });
    atNewAddress = await RedisServer.start({ args, host: '127.0.0.2', port: atOldAddress.port });
    const lookup = (_name: string, _options: object, callback: (...reply: unknown[]) => void): void =>
      process.nextTick(callback, null, [{ address: resolved.host, family: 4 }]);
    sandbox
      .stub(dns, 'lookup')
      .callThrough()
      .withArgs(NAME)
      .callsFake(lookup as never);
  });
  afterEach(async () => {
    sandbox.restore();
    await Promise.all([atOldAddress.stop(), atNewAddress.stop()]);
  });

  const create = (): RedisLock =>
    locks.create({ connection: { host: NAME, port: atOldAddress.port, password: PASSWORD } });
  async function open(): Promise<RedisLock> {
    const lock = create();
    await lock.open();
    return lock;
  }

  describe('whose name moves to another server, a lock', () => {
    it('has two holders if a process keeps running, even one that held nothing during the move', async () => {
      const running = await open();
      resolved = atNewAddress;
      const lease = await (await open()).acquireLease(null, KEY, LONG);

      expect(await countHolders(lease, running)).to.equal(2);
    });

    it('has one holder if all processes are stopped for the move', async () => {
      const restarted = await open();
      await restarted.close();
      resolved = atNewAddress;
      await restarted.open();
      const lease = await (await open()).acquireLease(null, KEY, LONG);

      expect(await countHolders(lease, restarted)).to.equal(1);
      expect(await atNewAddress.command('EXISTS', KEY)).to.equal(1);
    });
  });

  describe('whose old address another Redis has inherited, an outdated DNS answer', () => {
    async function holdAndOutdateAnswer(): Promise<Lease> {
      resolved = atNewAddress;
      const lease = await (await open()).acquireLease(null, KEY, LONG);
      resolved = atOldAddress;
      return lease;
    }

    for (const [title, password] of [
      ['the same password', PASSWORD],
      ['no password', ''],
    ] as const) {
      it(`leads to two holders if that server requires ${title}`, async () => {
        await atOldAddress.command('CONFIG', 'SET', 'requirepass', password);
        const lease = await holdAndOutdateAnswer();

        expect(await countHolders(lease, await open())).to.equal(2);
      });
    }

    it('leads to an error until it is updated, if that server requires a different password', async () => {
      await atOldAddress.command('CONFIG', 'SET', 'requirepass', 'of-the-cache');
      const lease = await holdAndOutdateAnswer();
      const rival = create();
      const { message } = await thrownBy(rival.open(), ConnectionException, 'NO_QUORUM');
      expect(message).to.include('WRONGPASS');

      resolved = atNewAddress;
      await rival.open();
      expect(await countHolders(lease, rival)).to.equal(1);
    });
  });
});

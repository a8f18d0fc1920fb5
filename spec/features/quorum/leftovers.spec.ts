import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import { addressesOf, LONG, setForeignLock, thrownBy, useLocks, useMasters, useProxies } from '../../support/locks';
import { HostileMaster } from '../../support/HostileMaster';
import { until } from '../../support/until';

describe('A failed attempt', () => {
  describe('over two masters, one of them slow', () => {
    const locks = useLocks();
    const masters = useMasters(2);
    const proxies = useProxies(masters);

    it('does not block the next attempt of the same process', async () => {
      const lock = await locks.open({ connections: addressesOf(proxies), options: { node_timeout: LONG } });
      proxies[1]?.delay(20);
      for (let i = 0; i < 20; i++) {
        await setForeignLock(masters[0] as (typeof masters)[0], 'key');
        expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(false);
        await masters[0]?.command('DEL', 'key');

        expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
        await lock.releaseLock('123', 'key');
      }
    });
  });

  describe('whose script fails after the first write', () => {
    const locks = useLocks();
    const masters = useMasters(1);

    it('leaves no key behind', async () => {
      const [master] = masters as [(typeof masters)[0]];
      const lock = await locks.open({ connections: addressesOf(masters) });
      // The script records the fencing token after the grant, and fails because the guard record has the wrong type.
      await master.command('SET', 'redlock:guard', 'no marker');
      const acquired = lock.acquireLease('123', ['a', 'b'], LONG, { timeout: 0, fencing: true });
      await thrownBy(acquired, ConnectionException, 'NO_QUORUM');

      expect(await master.command('EXISTS', 'a', 'b')).to.equal(0);
    });
  });

  describe('that is sent again after the master has lost its scripts', () => {
    const locks = useLocks();
    const masters = useMasters(1);
    let interceptor: HostileMaster;
    before(async () => (interceptor = await HostileMaster.start(() => null, masters[0]?.port)));
    after(() => interceptor.stop());

    it('leaves no key behind if the reply to the second try is lost', async () => {
      const [master] = masters as [(typeof masters)[0]];
      const options = { node_timeout: 3000, restart_guard: 0, notify: false };
      const lock = await locks.open({ connections: addressesOf([interceptor]), options });
      await master.command('SCRIPT', 'FLUSH');
      let [clientCommands, unanswered] = [0, 0];
      interceptor.replyScript = (command) => {
        if (command === 'CLIENT') clientCommands += 1;
        // The new connection sends CLIENT ID and CLIENT KILL first, and then the second try.
        if (command !== 'EVALSHA' || clientCommands < 2) return null;
        unanswered += 1;
        return Buffer.alloc(0);
      };
      await thrownBy(lock.tryAcquireLock('123', 'key', LONG), ConnectionException, 'NO_QUORUM');
      expect(unanswered).to.equal(1);
      interceptor.replyScript = () => null;

      await until(async () => (await master.command('EXISTS', 'key')) === 0, 'the master does not have the lock');
    });
  });
});

import { expect } from 'chai';
import { ConflictException, ConnectionException } from 'pip-services4-commons-node';
import { addressesOf, setForeignLock, thrownBy, useLocks, useMasters } from '../../support/locks';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);
const LONG = 30_000;
/** Masks the measured times, and the count of masters, of which the third may not have replied yet. */
const masked = (message: string): string => message.replace(/\d+(?= ms)|[23](?= \D+ 3 )/g, 'N');

describe('The message of an error', () => {
  const locks = useLocks(LONG);
  const masters = useMasters(3);
  const open = locks.opener(masters, { retry_timeout: 5 });
  const timeoutOf = (call: Promise<unknown>) => thrownBy(call, ConflictException, 'LOCK_TIMEOUT');

  describe('for a lock whose key the application has overwritten', () => {
    it('names that cause when an extension finds it', async () => {
      const lease = await (await open()).mutex('cart').acquire();
      await Promise.all(masters.map((master) => master.command('SET', 'cart', 'data')));

      const { message } = await thrownBy(lease.extend(LONG), ConflictException, 'LOCK_LOST');
      expectWording(message);
    });

    it('names that cause when the release finds it, and the warning does not blame the TTL', async () => {
      const warnings: string[] = [];
      const lock = await open({ logger: { warn: (line: string) => warnings.push(line) } });
      const overwrite = () => Promise.all(masters.map((master) => master.command('SET', 'cart', 'data')));

      const { message } = await thrownBy(lock.mutex('cart').withLock(overwrite), ConflictException, 'LOCK_LOST');
      expectWording([message, ...warnings.filter((line) => line.includes('cart'))]).not.to.contain('TTL');
    });
  });

  describe('for a lock that was not acquired in time', () => {
    beforeEach(() => Promise.all(masters.map((master) => setForeignLock(master, 'key'))));

    it('has the time and the number of attempts, and recommends a timeout', async () => {
      const lock = await open();
      const { message, details } = await timeoutOf(lock.acquireLock('123', 'key', LONG));

      expectWording(masked(message)).to.contain('"key"').and.contain('options.retries (3)');
      expect(details.getAsInteger('attempts')).to.equal(4);
      expect(message).to.contain(` ${details.getAsInteger('waitedMs')} ms`);
    });

    it('escapes control characters and line breaks in a key', async () => {
      const lock = await open();
      const key = 'a\n\x9b2J';
      await lock.acquireLock('123', key, LONG);
      const late = await timeoutOf(lock.acquireLock('123', key, LONG, 0));
      const listed = await timeoutOf(lock.acquireLease('123', [key, key], LONG, { timeout: 0 }));

      for (const { message } of [late, listed]) expect(message).to.match(/^[ -~]*"a\\u000a\\u009b2J"[ -~]*$/);
    });

    it('names the timeout that ended the call', async () => {
      const lock = await open();
      const { message } = await timeoutOf(lock.acquireLock('123', 'key', LONG, 0));

      expectWording(masked(message));
      expect(message).to.match(/ 0 ms$/);
    });

    it('mentions an earlier call of the same instance when there was no attempt', async () => {
      const lock = await open({ owner: 'web' });
      await lock.acquireLock('123', 'own', LONG);
      const { message } = await timeoutOf(lock.acquireLock('123', 'own', LONG));

      expectWording(masked(message));
    });

    it('warns of a key without an expiry', async () => {
      const lock = await open();
      await Promise.all(masters.map((master) => master.command('SET', 'plain', 'theirs')));
      const { message, details } = await timeoutOf(lock.acquireLock('123', 'plain', LONG, 0));

      expectWording(masked(message)).to.contain('key_prefix');
      const repeatedVote = /:\d+: ([^;]+);.*:\d+: \1/.exec(details.getAsString('masters'))?.[1];
      expectWording(repeatedVote, 'the vote for a key without an expiry');
    });

    it('does not mention the expiry of a normal lock', async () => {
      const lock = await open();
      const { message } = await timeoutOf(lock.acquireLock('123', 'key', LONG, 0));

      expect(message).not.to.match(/key_prefix|expir/);
    });
  });

  describe('for a call without a quorum', () => {
    const addresses = (): readonly string[] => masters.map(({ port }) => `127.0.0.1:${port}`);

    it('groups masters with the same reason', async () => {
      const lock = locks.create({
        connections: addressesOf(masters),
        credential: { username: 'nobody', password: 'wrong' },
        // Two failures already decide the call. These timeouts make it wait for the third master's reply too.
        options: { node_timeout: LONG, connect_timeout: LONG },
      });
      const { message, details } = await thrownBy(lock.open('123'), ConnectionException, 'NO_QUORUM');
      const [a, b, c] = addresses();

      expectWording(message.replace(/WRONGPASS[^;]*/, 'WRONGPASS'));
      expect(message).to.match(new RegExp(`${a}, ${b} \\w+ ${c}: wrong-password \\(WRONGPASS`));
      expect(details.getAsString('masters').match(/wrong-password/g)).to.have.length(3);
    });

    it('says that a rejected password ends in a newline', async () => {
      const lock = locks.create({
        connections: addressesOf(masters),
        credential: { username: 'nobody', password: 'hunter2\n' },
        options: { node_timeout: LONG, connect_timeout: LONG, logger: { warn() {} } },
      });
      const { message } = await thrownBy(lock.open('123'), ConnectionException, 'NO_QUORUM');

      expect(message).to.include('newline').and.not.include('hunter2');
    });

    it("does not mention the library's Lua scripts", async () => {
      const lock = await open();
      await Promise.all(masters.map((master) => master.command('CONFIG', 'SET', 'maxmemory', '1')));
      try {
        const call = lock.acquireLock('123', 'key', LONG, 0);
        const { message } = await thrownBy(call, ConnectionException, 'NO_QUORUM');

        expect(message).to.contain("out-of-memory (OOM command not allowed when used memory > 'maxmemory'; ");
      } finally {
        await Promise.all(masters.map((master) => master.command('CONFIG', 'SET', 'maxmemory', '0')));
      }
    });

    it('names a missing ACL permission when an extension fails, and does not report a lost lock', async () => {
      const lock = await open();
      const lease = await lock.acquireLease('123', 'key', LONG);
      await Promise.all(masters.map((master) => master.command('ACL', 'SETUSER', 'default', '-get')));
      try {
        const { message } = await thrownBy(lease.extend(LONG), ConnectionException, 'NO_QUORUM');

        expectWording(message.split('. ')[0]);
        expect(message).to.contain('no-permission');
        expect(lease.isValid()).to.equal(true);
      } finally {
        await Promise.all(masters.map((master) => master.command('ACL', 'SETUSER', 'default', '+get')));
      }
    });
  });
});

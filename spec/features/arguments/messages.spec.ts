import { expect } from 'chai';
import { ConflictException, ConnectionException } from 'pip-services4-commons-node';
import { addressesOf, setForeignLock, thrownBy, useLocks, useMasters } from '../../support/locks';

const LONG = 30_000;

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
      expect(message).to.contain('overwritten or evicted');
    });

    it('names that cause when the release finds it, and the warning does not blame the TTL', async () => {
      const warnings: string[] = [];
      const lock = await open({ logger: { warn: (line: string) => warnings.push(line) } });
      const overwrite = () => Promise.all(masters.map((master) => master.command('SET', 'cart', 'data')));

      const { message } = await thrownBy(lock.mutex('cart').withLock(overwrite), ConflictException, 'LOCK_LOST');
      expect(message).to.contain('overwritten or evicted');
      expect(warnings.find((line) => line.includes('cart')))
        .to.contain('overwritten or evicted')
        .and.not.contain('TTL');
    });
  });

  describe('for a lock that was not acquired in time', () => {
    beforeEach(() => Promise.all(masters.map((master) => setForeignLock(master, 'key'))));

    it('has the time and the number of attempts, and recommends a timeout', async () => {
      const lock = await open();
      const { message, details } = await timeoutOf(lock.acquireLock('123', 'key', LONG));

      expect(message).to.match(
        /^Timed out acquiring the lock "key", which is held by another client \(or by application data under the same key\) for another \d+ ms: 4 attempts in \d+ ms\. Without a timeout, options\.retries \(3\) ends the wait\. To wait longer, pass a timeout/,
      );
      expect(details.getAsInteger('attempts')).to.equal(4);
      expect(message).to.contain(` ${details.getAsInteger('waitedMs')} ms`);
    });

    it('says that a configured options.retries would limit that timeout too', async () => {
      const lock = await open({ retries: 1 });
      const { message } = await timeoutOf(lock.acquireLock('123', 'key', LONG));

      expect(message).to.contain('remove options.retries');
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

      expect(message).to.match(/: 1 attempt in \d+ ms\. The timeout was 0 ms$/);
    });

    it('names options.retries if that ended the call before its timeout', async () => {
      const lock = await open({ retries: 1 });
      const { message } = await timeoutOf(lock.acquireLock('123', 'key', LONG, LONG));

      expect(message).to.match(
        /: 2 attempts in \d+ ms\. options\.retries \(1\) ended the wait before the timeout of 30000 ms\./,
      );
    });

    it('mentions an earlier call of the same instance when there was no attempt', async () => {
      const lock = await open();
      await lock.acquireLock('123', 'own', LONG);
      const { message } = await timeoutOf(lock.acquireLock('123', 'own', LONG));

      expect(message).to.match(
        /is held by an earlier call of this instance: 0 attempts in \d+ ms, because it was queued/,
      );
      expect(message).to.contain('To wait longer, pass a timeout');
    });

    it('warns of a key without an expiry', async () => {
      const lock = await open();
      await Promise.all(masters.map((master) => master.command('SET', 'plain', 'theirs')));
      const { message, details } = await timeoutOf(lock.acquireLock('123', 'plain', LONG, 0));

      // A quorum decides the attempt, so the third master may not have replied yet.
      expect(message).to.match(/\. On [23] of 3 masters the key has no expiry/);
      expect(message).to.contain('probably application data').and.contain('Stop all processes');
      expect(details.getAsString('masters')).to.match(/127\.0\.0\.1:\d+: already held, with no expiry/);
    });

    it('does not mention the expiry of a normal lock', async () => {
      const lock = await open();
      const { message } = await timeoutOf(lock.acquireLock('123', 'key', LONG, 0));

      expect(message).not.to.contain('expiry');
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

      expect(message).to.equal(
        'The lock could not be opened: 0 of 3 masters could vote, and the quorum is 2. ' +
          `${a}, ${b} and ${c}: wrong-password (WRONGPASS invalid username-password pair or user is disabled; check the configured username and password)`,
      );
      expect(details.getAsString('masters').match(/wrong-password/g)).to.have.length(3);
    });

    it('says that a rejected password ends in a newline', async () => {
      const lock = locks.create({
        connections: addressesOf(masters),
        credential: { username: 'nobody', password: 'hunter2\n' },
        options: { node_timeout: LONG, connect_timeout: LONG, logger: { warn() {} } },
      });
      const { message } = await thrownBy(lock.open('123'), ConnectionException, 'NO_QUORUM');

      expect(message).to.include('ends in a newline').and.not.include('hunter2');
    });

    it("does not mention the library's Lua scripts", async () => {
      const lock = await open();
      await Promise.all(masters.map((master) => master.command('CONFIG', 'SET', 'maxmemory', '1')));
      try {
        const call = lock.acquireLock('123', 'key', LONG, 0);
        const { message } = await thrownBy(call, ConnectionException, 'NO_QUORUM');

        expect(message).to.contain(
          "out-of-memory (OOM command not allowed when used memory > 'maxmemory'; free memory",
        );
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

        expect(message).to.contain('could not be extended: 0 of 3 masters could vote');
        expect(message).to.contain('no-permission');
        expect(lease.isValid()).to.equal(true);
      } finally {
        await Promise.all(masters.map((master) => master.command('ACL', 'SETUSER', 'default', '+get')));
      }
    });
  });
});

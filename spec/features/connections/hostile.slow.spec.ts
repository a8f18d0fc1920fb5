import { expect } from 'chai';
import * as fc from 'fast-check';
import { isLockError, type Lease, type RedisLock } from '../../../lib';
import { addressesOf, collectWarnings, LONG, useLocks, useMasters } from '../../support/locks';
import { HostileMaster, type ReplyScript } from '../../support/HostileMaster';
import { until } from '../../support/until';
import { DEADLY, reply } from './fixtures/replies';

/** Long enough that only a call that hangs exceeds it, and not one that is merely slow. */
const HANG_TIMEOUT_MS = 15_000;
const RUNS = { seed: 20261130, endOnFailure: true } as const;

/** Settles like `promise`, but rejects if that takes longer than the hang timeout. */
async function bounded<T>(what: string, promise: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const hangs = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => reject(new Error(`${what} hangs`)), HANG_TIMEOUT_MS);
  });
  try {
    return await Promise.race([promise, hangs]);
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Returns the code with which the promise rejected, or null if it resolved. Throws if the error is not a documented
 * one.
 */
async function documented(what: string, promise: Promise<unknown>): Promise<string | null> {
  try {
    await bounded(what, promise);
    return null;
  } catch (error) {
    if (!isLockError(error)) throw new Error(`${what} ended in an error of its own`, { cause: error });
    expect(error.message).not.to.match(/undefined|TypeError|RangeError|\[object/);
    return error.code;
  }
}

/** Returns a script that cycles through the replies. */
const replyingWith =
  (replies: readonly (Buffer | 'close')[], commands?: RegExp): ReplyScript =>
  (command, index) =>
    commands?.test(command) === false ? null : (replies[index % replies.length] ?? null);

/** Checks that a key has one holder at a time, and that its fencing tokens increase. */
class HolderChecker {
  #holder: Lease | null = null;
  #token = 0;
  granted = 0;

  enter(lease: Lease): void {
    expect(this.#holder?.isValid() ?? false, 'two holders').to.equal(false);
    expect(Number.isSafeInteger(lease.fencingToken), `a token ${lease.fencingToken}`).to.equal(true);
    expect(lease.fencingToken).to.be.above(this.#token);
    this.#holder = lease;
    this.#token = lease.fencingToken as number;
    this.granted += 1;
  }

  leave(lease: Lease): void {
    if (this.#holder === lease) this.#holder = null;
  }
}

/** Acquires, extends and releases a lock. */
async function hold(lock: RedisLock, key: string, checker: HolderChecker, timeout = 100): Promise<void> {
  const holding = async (): Promise<void> => {
    const lease = await lock.acquireLease(null, key, LONG, { fencing: true, timeout });
    checker.enter(lease);
    await documented('extend', lease.extend(LONG));
    checker.leave(lease);
    await documented('release', lease.release());
  };
  await documented('hold', holding());
}

describe('A master that sends wrong replies', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  let warnings: string[] = [];
  let hostile: HostileMaster | null = null;
  let keys = 0;
  afterEach(async () => {
    warnings = [];
    await hostile?.stop();
    hostile = null;
  });

  async function start(replyScript: ReplyScript, behindPort: number | null = null): Promise<HostileMaster> {
    return (hostile = await HostileMaster.start(replyScript, behindPort));
  }

  const create = (ports: readonly { readonly port: number }[]): RedisLock =>
    locks.create(
      { connections: addressesOf(ports), options: { node_timeout: 300, connect_timeout: 10_000, retry_timeout: 20 } },
      collectWarnings(warnings),
    );

  /**
   * Lets two instances contend for one key during the fault. Afterwards, each must get the lock with a higher token.
   */
  async function contend(
    ports: readonly { readonly port: number }[],
    startFault: () => void,
    endFault: () => void,
  ): Promise<void> {
    const key = `key-${++keys}`;
    const checker = new HolderChecker();
    const both = [create(ports), create(ports)];
    for (const lock of both) expect(await documented('open', lock.open(null))).to.equal(null);
    startFault();
    await Promise.all(both.flatMap((lock) => [hold(lock, key, checker), hold(lock, key, checker)]));
    endFault();
    for (const lock of both) {
      const { granted } = checker;
      await hold(lock, key, checker, LONG);
      expect(checker.granted, 'the number of grants after the fault has ended').to.equal(granted + 1);
    }
    for (const lock of both) expect(await documented('close', lock.close(null))).to.equal(null);
    await until(async () => (await masters[0]?.command('EXISTS', key)) === 0, 'the first master has released the lock');
    await until(async () => (await masters[1]?.command('EXISTS', key)) === 0, 'the lock is released');
  }

  it('loses only its own vote if every reply is wrong', async () => {
    const [first, second] = masters;
    if (first === undefined || second === undefined) throw new Error('no masters');
    const master = await start(() => 'close');
    await fc.assert(
      fc.property(fc.array(reply, { minLength: 1, maxLength: 12 }), async (replies) => {
        master.replyScript = replyingWith(replies);
        await contend(
          [first, master, second],
          () => {},
          () => {},
        );
      }),
      { ...RUNS, numRuns: 25 },
    );
  });

  it('loses only its own vote if its replies to scripts are wrong', async () => {
    const [first, second, behind] = masters;
    if (first === undefined || second === undefined || behind === undefined) throw new Error('no masters');
    const master = await start(() => null, behind.port);
    await fc.assert(
      fc.property(fc.array(reply, { minLength: 1, maxLength: 6 }), async (replies) => {
        await contend(
          [first, master, second],
          () => (master.replyScript = replyingWith(replies, /^EVALSHA$/)),
          () => (master.replyScript = () => null),
        );
      }),
      { ...RUNS, numRuns: 25, examples: DEADLY.map((first): [Buffer[]] => [[first]]) },
    );
  });

  it('makes open fail with a documented error if it is the only master', async () => {
    const master = await start(() => 'close');
    await fc.assert(
      fc.property(fc.array(reply, { minLength: 1, maxLength: 8 }), async (replies) => {
        master.replyScript = replyingWith(replies);
        const lock = locks.create(
          {
            connections: addressesOf([master]),
            options: { node_timeout: 50, connect_timeout: 100 },
          },
          collectWarnings(warnings),
        );
        expect(await documented('open', lock.open(null))).to.be.oneOf(['NO_QUORUM', 'NOT_A_MASTER']);
        await documented('close', lock.close(null));
      }),
      { ...RUNS, numRuns: 20 },
    );
  });
});

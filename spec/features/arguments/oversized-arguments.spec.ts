import { expect } from 'chai';
import { Redis } from 'ioredis';
import { Context, type LeaseHandover, type RedisLock } from '../../../lib';
import { callerOf } from '../../../lib/api/callers';
import Redlock, { Lock } from '../../../lib/redlock';
import { codeOf } from '../../support/codeOf';
import { GENEROUS_TIMEOUTS, LONG, useLocks, useMasters } from '../../support/locks';
import { rejectionOf } from '../../support/waiting';

const MAX_LIST_LENGTH = 100_000;

/** A sparse list that fails the test if it is read. With a length such as 2^31, reading would hang the process. */
function unreadableList(): string[] {
  const list = new Array<string>(MAX_LIST_LENGTH + 1);
  return Object.defineProperty(list, 0, { get: () => expect.fail('the list was read') });
}

describe('An oversized argument', () => {
  const masters = useMasters(1);
  const open = useLocks().opener(masters);
  let lock: RedisLock;
  let redlock: Redlock;
  beforeEach(async () => {
    lock = await open();
    redlock = new Redlock([new Redis(masters[0]?.uri ?? '')], { options: GENEROUS_TIMEOUTS });
  });
  afterEach(() => redlock.quit());

  async function adoptWith(changes: Partial<LeaseHandover>): Promise<unknown> {
    const lease = await lock.mutex('key').acquire();
    return lock.adoptLease({ ...lease.handOver(), ...changes });
  }

  const CALLS: Record<string, (list: string[]) => Promise<unknown>> = {
    'the keys of a mutex': async (list) => lock.mutex(list),
    'the keys of withLock': (list) => lock.withLock(null, list, LONG, () => {}),
    'one key of a mutex': async (list) => lock.mutex([list as never]),
    'one key of a nested list': async (list) => lock.mutex([[list] as never]),
    'the key of acquireLock': (list) => lock.acquireLock(null, list as never, LONG),
    'the keys of a hand-over': (keys) => adoptWith({ keys }),
    'the former tokens of a hand-over': (formerTokens) => adoptWith({ formerTokens }),
    'one former token of a hand-over': (list) => adoptWith({ formerTokens: [list as never] }),
    'the resources of the drop-in class': (list) => redlock.acquire(list, LONG),
    'one resource of the drop-in class': (list) => redlock.acquire([list as never], LONG),
    'the resources of an extension by value': (list) => new Lock(redlock, list, 'value', [], Infinity).extend(LONG),
    'the resources of a release by value': (list) => new Lock(redlock, list, 'value', [], Infinity).release(),
  };
  for (const [argument, call] of Object.entries(CALLS)) {
    it(`is refused before it is read, if it is a list for ${argument}`, async () => {
      expect(await codeOf(call(unreadableList()))).to.equal('BAD_KEY');
    });
  }

  it('is a list of more than 100,000 entries, even if they repeat', async () => {
    const keys = new Array<string>(MAX_LIST_LENGTH).fill('key');
    expect(await lock.mutex(keys).withLock((lease) => lease.keys)).to.eql(['key']);

    const error = await rejectionOf(lock.withLock(null, [...keys, 'key'], LONG, () => {}));
    expect(error).to.have.property('message').that.includes('100001');
  });

  for (const method of ['acquireLock', 'tryAcquireLock'] as const) {
    it(`is not remembered for the context, if it is a key of ${method}`, async () => {
      const context = Context.fromTraceId('consumer');
      for (const key of ['k'.repeat(2 ** 16 + 1), '€'.repeat(2 ** 15)]) {
        expect(await codeOf(lock[method](context, key, LONG))).to.equal('BAD_KEY');
        expect(callerOf(context, key).context).to.equal(undefined);
      }
    });
  }
});

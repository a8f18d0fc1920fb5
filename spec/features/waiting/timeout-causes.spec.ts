/** Every kind of lock against every kind of occupant. The message of LOCK_TIMEOUT must name the real cause. */
import { expect } from 'chai';
import type { Locker, RedisLock } from '../../../lib';
import { MAX_READERS } from '../../../lib/protocol/constants';
import { LONG, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';
import { inBackground, rejectionOf } from '../../support/waiting';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);

const CALLERS = {
  mutex: (lock: RedisLock): Locker => lock.mutex('prices'),
  writer: (lock: RedisLock): Locker => lock.readWriteLock('prices').write,
  reader: (lock: RedisLock): Locker => lock.readWriteLock('prices').read,
  list: (lock: RedisLock): Locker => lock.mutex(['stock', 'prices', 'cart']),
  semaphore: (lock: RedisLock): Locker => lock.semaphore('prices', 2),
};
type Caller = keyof typeof CALLERS;

/** The callers that an occupant of the key itself blocks, and what their messages must say. The others are granted. */
function causes(exclusive: RegExp, reader: RegExp | null = exclusive): Partial<Record<Caller, RegExp>> {
  const ofKey = new RegExp(`, which is ${exclusive.source}`);
  const list = new RegExp(`, whose key "prices" is ${exclusive.source}`);
  return {
    mutex: ofKey,
    writer: ofKey,
    list,
    ...(reader !== null && { reader: reader === exclusive ? ofKey : reader }),
  };
}

/** A time that is most of {@link LONG}, and so cannot be that of a reservation or a keepalive. */
const FOR_LONG = /for another \d{5,} ms unless renewed/.source;
const UNKNOWN = /held by another client \(or by application data under the same key\)/.source;

describe('The message of LOCK_TIMEOUT', () => {
  const masters = useMasters(1);
  const locks = useLocks();
  const open = (owner: string): Promise<RedisLock> => locks.opener(masters, { owner, ttl: LONG })();
  const set = (key: string, value: string, ...expiry: (string | number)[]): Promise<unknown> | undefined =>
    masters[0]?.command('SET', key, value, ...expiry);

  async function take(caller: Caller, count = 1): Promise<void> {
    const locker = CALLERS[caller](await open('export'));
    await Promise.all(Array.from({ length: count }, () => locker.acquire({ timeout: LONG })));
  }

  async function addWaitingWriter(): Promise<void> {
    const lock = await open('import');
    void inBackground(CALLERS.writer(lock).acquire({ timeout: LONG }));
    await until(async () => (await lock.inspect('prices')).waiters.length === 1, 'the writer waits');
  }

  /** Times are masked in the wording, but not in the returned message. */
  async function timeoutMessageOf(locker: Locker, label: string): Promise<string> {
    const { code, message } = (await rejectionOf(locker.acquire({ timeout: 0 }))) as Error & { code: unknown };
    expect(code).to.equal('LOCK_TIMEOUT');
    expect(message, 'data or a token').not.to.match(/secret|[\da-f]{8}-/);
    expectWording(message.replace(/(another|in|acquired) \d+ ms/g, '$1 N ms').replace(/\d{4}-\S+Z/g, 'TIME'), label);
    return message;
  }

  const OCCUPANTS: readonly (readonly [string, () => unknown, Partial<Record<Caller, RegExp>>])[] = [
    ['a mutex', () => take('mutex'), causes(new RegExp(`held by export ${FOR_LONG}`))],
    ['one reader', () => take('reader'), causes(new RegExp(`held by export ${FOR_LONG}`), null)],
    ['two readers', () => take('reader', 2), causes(new RegExp(`held by 2 readers ${FOR_LONG}:`), null)],
    [
      'as many readers as can share a lock',
      () => take('reader', MAX_READERS),
      causes(new RegExp(`held by 1000 readers ${FOR_LONG}:`), /has reached the fixed limit of 1000 readers/),
    ],
    [
      'a writer that waits for one reader',
      () => take('reader').then(addWaitingWriter),
      causes(
        new RegExp(`held by export ${FOR_LONG}`),
        /held by export \(\S+ at \S+\), and for which import is waiting to write/,
      ),
    ],
    [
      'a writer that waits for two readers',
      () => take('reader', 2).then(addWaitingWriter),
      causes(/held by 2 readers/, /held by 2 readers, and for which import is waiting to write/),
    ],
    ['a writer that waits for a mutex', () => take('mutex').then(addWaitingWriter), causes(/held by export for/)],
    [
      'all permits',
      () => take('semaphore', 2),
      { semaphore: /whose 2 permits are all held, one of them by export since \d/ },
    ],
    [
      'a reservation @real-masters',
      () => set('prices', 'next:+subscribed0 import', 'PX', 10_000),
      causes(/reserved for a waiter:/),
    ],
    ...['secret', '', 'a,secret', ',', '2 secret', 'secret@', 'next:secret'].map(
      (data) =>
        [
          `the data "${data}" @real-masters`,
          () => set('prices', data, 'PX', LONG),
          causes(new RegExp(`${UNKNOWN} ${FOR_LONG}:`)),
        ] as const,
    ),
    [
      'data without an expiry @real-masters',
      () => set('prices', 'secret'),
      causes(new RegExp(`${UNKNOWN}:.* key ("prices" )?has no expiry`)),
    ],
  ];

  for (const [occupant, occupy, expected] of OCCUPANTS) {
    it(`names the cause for each lock that is blocked by ${occupant}`, async () => {
      await occupy();
      const lock = await open('web');

      for (const [caller, lockerOf] of Object.entries(CALLERS)) {
        const cause = expected[caller as Caller];
        const label = `${caller}, ${occupant.replace(/the data .*/, 'data').replace(' @real-masters', '')}`;
        if (cause === undefined) await lockerOf(lock).withLock(() => {}, { timeout: 0 });
        else expect(await timeoutMessageOf(lockerOf(lock), label)).to.match(cause);
      }
    });
  }

  it('names every busy key of a list with its own holder and time', async () => {
    await (await open('orders')).mutex('cart').acquire({ ttl: LONG / 2, autoRenew: false });
    await (await open('editor')).mutex('stock').acquire();
    await take('reader', 2);

    const message = await timeoutMessageOf(CALLERS.list(await open('web')), 'list, three occupants');

    const remainingMsOf = (cause: string): number => Number(message.split(`${cause} for another `)[1]?.split(' ')[0]);
    expect(remainingMsOf('"cart" is held by orders')).to.be.within(1, LONG / 2);
    expect(remainingMsOf('"stock" is held by editor')).to.be.within(LONG / 2 + 1, LONG);
    expect(remainingMsOf('"prices" is held by 2 readers')).to.be.within(LONG / 2 + 1, LONG);
  });

  for (const caller of ['mutex', 'semaphore'] as const) {
    it(`does not call this instance the holder of a ${caller} that its earlier calls are just asking for`, async () => {
      await take(caller, caller === 'mutex' ? 1 : 2);
      const locker = CALLERS[caller](await open('web'));
      for (let count = 0; count < 2; count++) void inBackground(locker.acquire({ timeout: LONG }));

      expect(await timeoutMessageOf(locker, `${caller}, own waiters`)).to.match(/either holds? or \w+ still waiting/);
    });
  }

  for (const caller of ['mutex', 'list', 'semaphore'] as const) {
    it(`names the owner and the age of the oldest holder of a ${caller} in this instance`, async () => {
      const locker = CALLERS[caller](await open('web'));
      const oldest = await locker.acquire();
      await until(() => oldest.toJSON().heldMs > 100, 'the lease has an age');
      await locker.tryAcquire();
      const message = await timeoutMessageOf(locker, `${caller}, own calls`);

      expect(message).to.contain('this instance, web');
      expect(Number(/acquired (\d+) ms ago/.exec(message)?.[1])).to.be.within(100, oldest.toJSON().heldMs + 1);
    });
  }
});

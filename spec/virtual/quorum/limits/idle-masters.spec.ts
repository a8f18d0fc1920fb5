import { expect } from 'chai';
import { spy } from 'sinon';
import type { RedisLock } from '../../../../lib';
import { GUARD_MS, useVirtualMasters } from '../../../support/virtualMasters';

interface Outcome {
  readonly code: string;
  readonly tookMs: number;
}

describe('The calls of a process whose only master is idle but slow, and then hangs', () => {
  const masters = useVirtualMasters();
  let lock: RedisLock;
  let serial = 0;

  async function call(options: { readonly timeout?: number } = {}): Promise<Outcome> {
    const startedMs = performance.now();
    const acquired = lock.mutex(`key ${(serial += 1)}`, { ...options, ttl: GUARD_MS }).acquire();
    const code = await acquired.then(
      () => 'granted',
      (error: Outcome) => error.code,
    );
    return { code, tookMs: performance.now() - startedMs };
  }

  /** Starts 50 calls a second. */
  async function stream(forMs: number): Promise<{ readonly ended: Promise<Outcome[]> }> {
    const calls: Promise<Outcome>[] = [];
    for (let ms = 0; ms < forMs; ms += 20) {
      calls.push(call());
      await masters.advance(20);
    }
    return { ended: Promise.all(calls) };
  }

  /** The late replies make the library keep its connection, so that every attempt reaches the hung master. */
  async function hang(forMs: number, options: object = {}): Promise<void> {
    lock = await masters.open(options, 1);
    masters.at(0).slowness.begin(300, Infinity);
    await stream(1_000);
    await masters.advance(400);
    masters.at(0).hang(forMs);
  }

  it('all succeed if their retries outlast the hang', async () => {
    await hang(1_500);
    const outcomes = await masters.run((await stream(3_000)).ended);

    expect(outcomes.filter(({ code }) => code !== 'granted')).to.deep.equal([]);
  });

  for (const [name, lockOptions, callOptions] of [
    ['a single attempt', {}, { timeout: 0 }],
    ['a short timeout', {}, { timeout: 200 }],
    ['a short outage_timeout', { outage_timeout: 0 }, { timeout: GUARD_MS }],
  ] as const) {
    it(`take no turns with ${name}`, async () => {
      await hang(1_500, lockOptions);
      await stream(1_200);
      await masters.advance(400);
      const outcomes = await masters.run(Promise.all(Array.from({ length: 100 }, () => call(callOptions))));

      expect(outcomes.filter(({ code, tookMs }) => code !== 'granted' || tookMs > 350)).to.deep.equal([]);
    });
  }

  it('end at once when the lock is closed while they wait for their turns', async () => {
    await hang(GUARD_MS);
    await stream(1_200);
    const waiting = call();
    await masters.advance(10);
    void lock.close();

    expect(await masters.run(waiting)).to.deep.equal({ code: 'CLOSED', tookMs: 10 });
  });

  it('do not ask to leave a wait queue if none of their attempts was sent', async () => {
    await hang(GUARD_MS);
    await stream(1_200);
    const receive = spy(masters.at(0), 'receive');
    const controller = new AbortController();
    const waiting = lock.mutex('never sent', { signal: controller.signal }).acquire();
    await masters.advance(10);
    controller.abort();
    await masters.run(Promise.allSettled([waiting]));
    await masters.advance(400);

    expect(receive.args.filter(([, text]) => text.includes('never sent'))).to.deep.equal([]);
  });
});

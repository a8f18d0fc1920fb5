/** The message with which a shutdown gives up. */
import { expect } from 'chai';
import { useServices } from '../../repository/manual/Services';

const FIRST_KEYS = '"0/0", "1/0", "2/0", "3/0", "4/0"';

describe('The message at the deadline of a shutdown', function () {
  this.timeout(300_000);
  const build = useServices();

  /** Runs the code, in which `take` acquires a lock and `keysOf` names a batch, and returns the shutdown's last line. */
  async function messageAfter(code: string): Promise<string> {
    const service = build(`
      import { setTimeout as sleep } from 'node:timers/promises';
      import { RedisLock, shutDownOnSignal } from 'pip-services4-redlock-node';
      const [lock, second] = [1, 2].map(() => new RedisLock('memory://import', { ttl: 600_000, node_timeout: 30_000 }));
      const take = (keys, from = lock) => from.mutex(keys, { timeout: Infinity }).acquire();
      const keysOf = (batch, length = 1) => Array.from({ length }, (_, row) => batch + '/' + row);
      ${code}
      shutDownOnSignal(lock, { stop: [() => new Promise(() => {})], deadline: 24.5 });
      shutDownOnSignal(second);
      process.kill(process.pid);`)();

    expect(await service.ended(), service.output).to.equal(1);
    return /The shutdown .*/.exec(service.output)?.[0] ?? service.output;
  }

  it('names the deadline, the first keys of large batches, and the awaited key', async () => {
    const message = await messageAfter(`
      for (let batch = 0; batch < 20; batch += 1) await take(keysOf(batch, 500));
      void take('7/7');
      while (lock.getStatus().waiters < 1) await sleep(10);`);

    expect(message).to.include('deadline of 25 ms');
    expect(message).to.match(/held: "0\/0", "0\/1", "0\/2", "0\/3", "0\/4" and 9995 more; awaited: "7\/7"$/);
  });

  for (const [count, held, awaited] of [
    [100, ' and 95 more', ' and 95 more'],
    [300, ', among the keys of 300 leases', ', among the keys of 600 calls'],
  ] as const) {
    it(`counts ${count} leases, and two waiting calls for each`, async () => {
      const message = await messageAfter(`
        for (let batch = 0; batch < ${count}; batch += 1) await take(keysOf(batch));
        for (let call = 0; call < 2 * ${count}; call += 1) void take(keysOf(call % ${count}));
        while (lock.getStatus().waiters < 2 * ${count}) await sleep(10);`);

      expect(message.split('Locks ')[1]).to.equal(`held: ${FIRST_KEYS}${held}; awaited: ${FIRST_KEYS}${awaited}`);
    });
  }

  it('counts the leases of all locks', async () => {
    const message = await messageAfter(`
      for (let batch = 0; batch < 130; batch += 1) await take(keysOf(batch), batch < 10 ? lock : second);`);

    expect(message).to.include(`held: ${FIRST_KEYS}, among the keys of 130 leases; awaited: none`);
  });

  it('abridges a long key', async () => {
    expect(await messageAfter("await take('k'.repeat(60_000));")).to.match(/held: "k{500}\.\.\."; awaited: none$/);
  });
});

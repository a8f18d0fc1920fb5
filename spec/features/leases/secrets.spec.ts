import { expect } from 'chai';
import { inspect } from 'node:util';
import { Descriptor, References, type Lease } from '../../../lib';
import { until } from '../../support/until';
import { addressesOf, existsOnAll, LONG, useLocks, useMasters } from '../../support/locks';

describe('The lock token of a lease', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const config = () => ({ connections: addressesOf(masters), options: { retry_timeout: 10, node_timeout: LONG } });
  const printAllWays = (value: unknown): string =>
    inspect(value, { depth: 10, showHidden: true }) + JSON.stringify(value) + String(value);

  /** Records every argument that the logger, counters and tracer receive, in every form in which they may print it. */
  function recordObservers(): { references: References; output: () => string } {
    const calls: unknown[] = [];
    const component = new Proxy(
      {},
      {
        get:
          () =>
          (...args: unknown[]) =>
            void calls.push(args.map(printAllWays)),
      },
    );
    const references = new References();
    for (const type of ['logger', 'counters', 'tracer']) {
      references.put(new Descriptor('app', type, 'x', 'y', '1.0'), component);
    }
    return { references, output: () => JSON.stringify(calls) };
  }

  /** Reads the lock token from the masters. */
  async function tokenOf(key: string): Promise<string> {
    await until(() => existsOnAll(masters, key), 'every master has the lock');
    return String(await masters[0]?.command('GET', key));
  }

  it('is not visible in the lease, its release result or its instance', async () => {
    const lock = await locks.open(config());
    const lease = await lock.acquireLease('123', ['key', 'other'], LONG, { autoRenew: true });
    const token = await tokenOf('key');
    const show = (): string =>
      printAllWays(lease) + printAllWays(lease.signal) + printAllWays(lock) + printAllWays({ lease });
    const shown = [show()];
    await lease.extend(LONG);
    shown.push(show());
    const outcome = await lease.release();
    shown.push(show(), printAllWays(outcome));

    expect(token).to.have.length.above(15);
    for (const text of shown) expect(text).not.to.include(token);
    expect(JSON.parse(JSON.stringify(lease)))
      .to.include({ isValid: false, remaining: 0 })
      .and.deep.include({
        keys: ['key', 'other'],
      });
    expect(Object.values(lease).map(String).join()).not.to.include(token);
  });

  it('is returned by handOver', async () => {
    const lock = await locks.open(config());
    const lease = await lock.acquireLease('123', 'key', LONG);
    const token = await tokenOf('key');

    expect(lease.handOver().token).to.equal(token);
    expect(printAllWays(lease)).not.to.include(token);
  });

  it('appears in no error and no log line', async () => {
    const { references, output } = recordObservers();
    const lock = await locks.open(config(), references);
    const [extended, adopted, lost, expired, unreachable] = await Promise.all(
      ['extended', 'adopted', 'lost', 'expired', 'unreachable'].map((key) => lock.acquireLease('123', key, LONG)),
    );
    if (!extended || !adopted || !lost || !expired || !unreachable) throw new Error('leases');
    const tokens = await Promise.all(['extended', 'adopted', 'lost', 'unreachable'].map(tokenOf));
    const errors: unknown[] = [];
    const recordError = (error: unknown): void => void errors.push(error);
    await Promise.all(masters.map((master) => master.command('DEL', 'lost')));
    await lost.extend(LONG).catch(recordError);
    await lost.extend(LONG).catch(recordError);
    await extended.release();
    await extended.extend(LONG).catch(recordError);
    const handedOver = adopted.handOver();
    await lock.adoptLease('123', { ...handedOver, keys: ['nobody has it'] }).catch(recordError);
    const untilExpired = (lease: Lease): Promise<void> => until(() => !lease.isValid(), 'the lease has expired');
    await lock.withLock('123', 'short', 30, { timeout: LONG, autoRenew: false }, untilExpired).catch(recordError);
    await Promise.all(masters.map((master) => master.kill()));
    await unreachable.extend(LONG).catch(recordError);
    await lock.adoptLease('123', handedOver).catch(recordError);
    const outcome = await unreachable.release();
    await lock.close('123');

    const codes = errors.map((error) => (error as { readonly code: string }).code);
    expect(codes).to.eql(['LOCK_LOST', 'LOCK_LOST', 'NOT_HELD', 'LOCK_LOST', 'LOCK_LOST', 'NO_QUORUM', 'NO_QUORUM']);
    expect(outcome.kind).to.equal('unconfirmed');
    const text = output() + errors.map(printAllWays).join() + printAllWays(outcome);
    expect(text).to.match(/lock lost /i);
    for (const token of tokens) expect(text).not.to.include(token);
  });
});

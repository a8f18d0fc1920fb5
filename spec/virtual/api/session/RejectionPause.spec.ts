import { expect } from 'chai';
import { type SinonSpy, spy } from 'sinon';
import { Context, type RedisLock } from '../../../../lib';
import { MAX_REJECTED_BACKOFF_MS } from '../../../../lib/runtime/Backoff';
import { GUARD_MS, useVirtualMasters } from '../../../support/virtualMasters';

const QUIET = { logger: { warn() {}, error() {} } };
const MINUTE_MS = 60_000;

describe('A lock whose only server is refused for its settings', () => {
  const masters = useVirtualMasters();
  let lock: RedisLock;
  let accept: SinonSpy;
  beforeEach(() => {
    masters.at(0).evictionPolicy = 'allkeys-lru';
    accept = spy(masters.at(0), 'accept');
    lock = masters.create(QUIET, 1);
  });

  function attempt(traceId = 'call'): Promise<unknown> {
    const call = lock.mutex('key', { context: Context.fromTraceId(traceId) }).withLock(() => true);
    return masters.run(call.catch((error: unknown) => error));
  }

  async function repeatForAMinute(action: () => unknown): Promise<void> {
    for (const endMs = performance.now() + MINUTE_MS; performance.now() < endMs; await masters.advance(200)) {
      await action();
    }
  }

  /** Leaves the lock at the start of one of its longest pauses. */
  async function reachLongestPause(): Promise<void> {
    for (let count = 0; count < 12; count++) await masters.run(lock.open(null).catch(() => {}));
  }

  it('connects ever more rarely, and gives each call the error with its own trace ID', async () => {
    await repeatForAMinute(async () => expect(await attempt()).to.include({ code: 'NO_QUORUM' }));

    expect(accept.callCount).to.be.within(8, 25);
    expect(await attempt('last')).to.nested.include({ trace_id: 'last', 'cause.kind': 'evicting' });
  });

  it('does not connect for each readiness probe either', async () => {
    await repeatForAMinute(() => lock.isReady());

    expect(accept.callCount).to.be.within(8, 25);
  });

  it('locks within the longest pause after the settings have been corrected', async () => {
    await reachLongestPause();
    masters.at(0).evictionPolicy = 'noeviction';
    expect(await attempt()).to.include({ code: 'NO_QUORUM' });

    await masters.advance(MAX_REJECTED_BACKOFF_MS);
    expect(await attempt()).to.equal(true);
  });

  it('connects at once for open', async () => {
    await reachLongestPause();
    masters.at(0).evictionPolicy = 'noeviction';
    await masters.run(lock.open(null));

    expect(await attempt()).to.equal(true);
  });

  it('connects at once after configure', async () => {
    await reachLongestPause();
    const options = { restart_guard: GUARD_MS, allow_eviction: true };
    lock.configure({ connections: [{ host: 'm0', port: 6379 }], options });

    expect(await attempt()).to.equal(true);
  });
});

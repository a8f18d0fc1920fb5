import { tracingChannel } from 'node:diagnostics_channel';
import { expect } from 'chai';
import type { Lease } from '../../../lib';
import { useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';

const OVERLOADED = /masters are healthy.*overloaded|overloaded.*masters are healthy/;

describe('An overloaded process', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const open = locks.opener(masters, { logger: { warn() {} } });

  it('says that it lost its leases to the overload, and each of them knows at once', async () => {
    const lock = await open();
    const { start } = tracingChannel('pip-services4-redlock-node:extend');
    const cell = new Int32Array(new SharedArrayBuffer(4));
    // At 4 ms each, the renewals of one TTL reach only half of the leases.
    const slowDown = (): void => void Atomics.wait(cell, 0, 0, 4);
    const leases = await Promise.all(
      Array.from({ length: 2000 }, (_, index) => lock.acquireLease(null, `key ${index}`, 4000, { autoRenew: true })),
    );
    start.subscribe(slowDown);
    let lost: readonly Lease[] = [];
    try {
      await until(() => (lost = leases.filter((lease) => !lease.isValid())).length >= 500, 'leases are lost');
    } finally {
      start.unsubscribe(slowDown);
    }

    expect(lost.filter(({ signal }) => !signal.aborted)).to.eql([]);
    expect(lost.filter(({ signal }) => OVERLOADED.test(String(signal.reason))).length).to.be.above(lost.length / 2);
  });
});

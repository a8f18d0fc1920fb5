import { expect } from 'chai';
import { ConfigParams, Descriptor, type RedisLock, References } from '../../../lib';
import { heartbeatIntervalMs } from '../../../lib/admission/membership';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

describe('When discovery replaces dead masters one at a time', () => {
  const masters = useVirtualMasters();

  it('every attempt of the running processes succeeds', async () => {
    const hosts = ['m0', 'm1', 'm2'];
    const resolveAll = async (): Promise<ConfigParams[]> =>
      hosts.map((host) => ConfigParams.fromTuples('host', host, 'port', 6379));
    const instances = [masters.create(), masters.create()];
    for (const lock of instances) {
      lock.configure({ connection: { discovery_key: 'masters' }, options: { restart_guard: GUARD_MS } });
      lock.setReferences(References.fromTuples(Descriptor.fromString('app:discovery:x:y:1.0'), { resolveAll }));
      await masters.run(lock.open());
    }
    const isUpToDate = (lock: RedisLock): boolean =>
      lock.getStatus().masters.every(({ address, state }) => state === 'ready' && hosts.includes(address.slice(0, 2)));
    const lockFor = async (ms: number): Promise<void> => {
      for (const endMs = Date.now() + ms; Date.now() < endMs; await masters.advance(100)) {
        for (const lock of instances)
          expect(await masters.run(lock.tryAcquireLock(null, `key ${Date.now()}`, 1_000))).to.equal(true);
      }
    };

    for (const [index, host] of [
      [2, 'm3'],
      [1, 'm4'],
    ] as const) {
      // A heartbeat has to record the previous change. This wait is still far shorter than the guard, so the second
      // replacement starts before the first new master has outlived that.
      await lockFor(1.5 * heartbeatIntervalMs(GUARD_MS));
      masters.at(index).crash();
      hosts[index] = host;
      const limitMs = Date.now() + 4 * GUARD_MS;
      while (!instances.every(isUpToDate) && Date.now() < limitMs) await lockFor(100);
      expect(instances.map(isUpToDate)).to.eql([true, true]);
    }
    await lockFor(100);
  });
});

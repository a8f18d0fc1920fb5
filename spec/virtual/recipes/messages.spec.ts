import { expect } from 'chai';
import { campaign, type Leadership, type Locker, oncePer } from '../../../lib';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';
import { rejectionOf } from '../../support/waiting';

describe('The errors under a recipe', () => {
  const masters = useVirtualMasters();
  const messageOf = async (call: Promise<unknown>): Promise<string> =>
    ((await masters.run(rejectionOf(call), 3 * GUARD_MS)) as Error).message;
  const lockAgain = (mutex: Locker) => async (): Promise<never> =>
    await mutex.withLock(() => Promise.reject(new Error('re-entered')));

  it('name oncePer as the holder in a deadlock, and no place in the library', async () => {
    const mutex = (await masters.open()).mutex('job');

    expect(await messageOf(oncePer(mutex, GUARD_MS, lockAgain(mutex))))
      .to.include('oncePer()')
      .and.include('within')
      .and.not.include('.ts:');
  });

  it('give a leader advice that it can follow without a lease', async () => {
    const lock = await masters.open();
    const [plain, reentrant] = [lock.mutex('job'), lock.mutex('job', { reentrant: true })];

    expect(await messageOf(campaign(plain, lockAgain(plain))))
      .to.include('campaign()')
      .and.include('reentrant: true')
      .and.not.include('within');
    expect(await messageOf(campaign(reentrant, lockAgain(reentrant)))).to.equal('re-entered');
  });

  for (const [maxHold, isOutage] of [
    [1_000, false],
    [GUARD_MS, false],
    [GUARD_MS, true],
  ] as const) {
    it(`${isOutage ? 'do not blame' : 'name'} a maxHold of ${maxHold} ms when a leader steps down (outage: ${isOutage})`, async () => {
      const mutex = (await masters.open()).mutex('job', { ttl: 3_000, maxHold });
      const lead = async ({ signal }: Leadership): Promise<never> => {
        if (isOutage) for (const server of masters.all) server.crash();
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        throw new Error(`The reason: ${String(signal.reason)}`);
      };

      expect((await messageOf(campaign(mutex, lead))).includes('maxHold')).to.equal(!isOutage);
    });
  }
});

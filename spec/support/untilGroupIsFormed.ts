import type { Master } from './Master';
import { EXAMPLE_GROUP } from './sentinelFiles';
import { PATIENT_MS, until } from './until';

/**
 * Waits until a group with one Sentinel for each server can fail over, because every Sentinel knows the others, and has
 * seen all replicas follow the master.
 */
export async function untilGroupIsFormed(sentinels: readonly Pick<Master, 'command'>[]): Promise<void> {
  for (const sentinel of sentinels) {
    for (const [subject, state] of [
      ['SENTINELS', /,flags,sentinel,link/g],
      ['REPLICAS', /,master-link-status,ok,/g],
    ] as const) {
      const count = async (): Promise<number | undefined> =>
        String(await sentinel.command('SENTINEL', subject, EXAMPLE_GROUP.master_name)).match(state)?.length;
      await until(async () => (await count()) === sentinels.length - 1, `SENTINEL ${subject} lists all`, PATIENT_MS);
    }
  }
}

/** The faults that are injected during a `--crowd` run. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Master } from '../../support/Master';
import { incarnationOf, admissionOf } from '../../support/guardRecords';
import { until } from '../../support/until';

/** Longer than the clients' `node_timeout`. */
const OUTAGE_MS = 1500;

async function hang(master: Master): Promise<void> {
  await master.pause();
  await sleep(OUTAGE_MS);
  await master.resume();
}

async function crash(master: Master): Promise<void> {
  await master.kill();
  await sleep(OUTAGE_MS);
  await master.start();
}

/** One master hangs, a second crashes, and a third loses its data. Each can vote again before the next fault. */
export async function injectOutages(masters: readonly Master[]): Promise<void> {
  const [first, second, third] = masters as readonly [Master, Master, Master];
  await hang(first);
  await restartAndAwaitAdmission(second, crash);
  await restartAndAwaitAdmission(third, (master) => master.restartEmpty());
}

/** Injects a fault that restarts the master, then waits until the clients have admitted its new incarnation. */
async function restartAndAwaitAdmission(master: Master, injectFault: (master: Master) => Promise<void>): Promise<void> {
  const previous = await incarnationOf(master);
  await injectFault(master);
  const isReadmitted = async (): Promise<boolean> =>
    (await incarnationOf(master)) !== previous && (await admissionOf(master)) === 'admitted';
  await until(isReadmitted, 'the master votes again');
}

/** The steps in which the clients on both sides of a partition compete for one lock. */
import { PATIENT_MS } from '../../../support/until';
import { nowMs } from '../../clock';
import type { Service } from './Deployment';
import type { Outcome } from './verdict';

/** Waits for the lock, and returns the time of the grant. A remedy that stops both sides therefore fails. */
export async function mustAcquire(service: Service): Promise<number> {
  const { isHolder } = await service({ act: 'acquire', timeoutMs: PATIENT_MS });
  if (!isHolder) throw new Error('A client did not get the lock, although its side should grant it.');
  return nowMs();
}

/** Call this after both clients have tried to acquire. A lost lease stays lost, so two valid ones have overlapped. */
export async function outcomeOf(
  oldSide: Service,
  newSide: Service,
  cutAtMs: number,
  grantedAtMs: number,
): Promise<Outcome> {
  const reports = await Promise.all([oldSide({ act: 'report' }), newSide({ act: 'report' })]);
  return {
    holders: reports.filter(({ isHolder }) => isHolder).length,
    lastOldGrantMs: reports[0].lastGrantMs - cutAtMs,
    newGrantMs: grantedAtMs - cutAtMs,
  };
}

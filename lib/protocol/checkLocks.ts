/** Asks a master what has become of this process's locks, with `lua/checkLocks.lua`. */
import type { StoredLock } from './readLocks';
import { asArray } from './replies';
import { defineScript, type RunScript } from './Script';
import { LUA } from './scripts.generated';

export const CHECK_LOCKS = defineScript(LUA.checkLocks);

/** See the script. Any other reply counts as `missing`. */
const FATES = ['held', 'missing', 'revoked', 'ended'] as const;

export type LockFate = (typeof FATES)[number];

/** Returns the fate of each lock, in the order of `locks`. */
export async function checkLocks(
  runScript: RunScript,
  locks: readonly Pick<StoredLock, 'key' | 'token'>[],
): Promise<readonly LockFate[]> {
  const keys = locks.map(({ key }) => key);
  const tokens = locks.map(({ token }) => token);
  const reply = asArray(await runScript(CHECK_LOCKS, keys, tokens));
  return locks.map((_, index) => FATES.find((fate) => fate === reply[index]) ?? 'missing');
}

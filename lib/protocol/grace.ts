/** The scripts of a single master's grace period, `lua/startGrace.lua` and `lua/writeBack.lua`. */
import { GUARD_KEY } from './constants';
import type { StoredLock } from './readLocks';
import { asArray, nullIfDenied } from './replies';
import { defineScript, type RunScript } from './Script';
import { LUA } from './scripts.generated';

export const START_GRACE = defineScript(LUA.startGrace);
export const WRITE_BACK = defineScript(LUA.writeBack);

interface GracePeriod {
  /** Changes with each restart and each promotion. It is empty if the server does not tell. */
  readonly server: string;
  /** The rest of the period, or 0 if there is none. */
  readonly leftMs: number;
}

/**
 * Starts the grace period if the server needs one, or joins the one that another process has started.
 *
 * @param previousServer the `server` of this process's previous connection, or empty
 * @param youngForMs for how long after its start a server may lack a lock that is still held
 */
export async function startGrace(run: RunScript, previousServer: string, youngForMs: number): Promise<GracePeriod> {
  const reply = await nullIfDenied(run(START_GRACE, [GUARD_KEY], [previousServer, Math.ceil(youngForMs / 1000)]));
  const [server, leftMs] = asArray(reply);
  return typeof server === 'string' && typeof leftMs === 'number' ? { server, leftMs } : { server: '', leftMs: 0 };
}

/** Returns false if the grace period is over, and nothing was written. */
export async function writeBack(
  run: RunScript,
  locks: readonly (StoredLock & { readonly ttlMs: number })[],
): Promise<boolean> {
  const keys = locks.map(({ key }) => key);
  const args = locks.flatMap(({ token, ttlMs }) => [token, ttlMs]);
  return (await run(WRITE_BACK, keys, args)) === 1;
}

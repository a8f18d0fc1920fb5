/**
 * Builds script calls with the library's own encoders, for the specs that run a script without the rest of the library.
 * Arguments that a spec wrote by hand would stay as they are when an encoder changes, and so hide that change.
 */
import type { RunScript, Script, ScriptArgument } from '../../../lib/protocol/Script';
import { parseServerInfo } from '../../../lib/protocol/ServerInfo';
import { ScriptGroup, type Try } from '../../../lib/master/connection/ScriptGroup';
import { withSubstituteRunId } from '../../../lib/master/substituteRunId';
import { type AcquireCommand, acquireScript, encodeAcquire } from '../../../lib/protocol/acquire';
import { encodeExtend, EXTEND, type ExtendRequest } from '../../../lib/protocol/extend';
import { encodeWriteFencingToken, WRITE_FENCING_TOKEN } from '../../../lib/protocol/fencing';
import { startGrace, writeBack } from '../../../lib/protocol/grace';
import { PROBE_WRITES } from '../../../lib/protocol/probeWrites';
import { type PermitLookup, readKey } from '../../../lib/protocol/readKey';
import { type LockSource, readLocks } from '../../../lib/protocol/readLocks';
import {
  DELETE_ORPHAN,
  encodeDeleteOrphan,
  encodeRelease,
  RELEASE,
  type ReleaseRequest,
} from '../../../lib/protocol/release';
import { REPAIR } from '../../../lib/protocol/repair';
import { checkLocks } from '../../../lib/protocol/checkLocks';
import { encodeVerify, VERIFY } from '../../../lib/protocol/verify';
import { encodeLeaveQueues, LEAVE_QUEUES } from '../../../lib/protocol/waitQueue';

export interface ScriptCall {
  readonly script: Script;
  readonly keys: readonly string[];
  readonly args: readonly ScriptArgument[];
  /** The admission proof, which follows `args`. It is absent if the library sends the script without one. */
  readonly proof?: string;
}

/** The parameters of a function after its first one. None is optional, so that a spec cannot overlook a new one. */
type LaterParameters<F> = F extends (first: never, ...later: infer P) => unknown ? Required<P> : never;

/** The whole `ARGV` of a call. */
export function argumentsOf({ args, proof }: ScriptCall): readonly ScriptArgument[] {
  return proof === undefined ? args : [...args, proof];
}

/** Returns the call of a library function that encodes and sends in one step. That function never gets a reply. */
export function captureCall(send: (run: RunScript) => Promise<unknown>): ScriptCall {
  const calls: ScriptCall[] = [];
  void send((script, keys, args) => new Promise(() => calls.push({ script, keys, args })));
  if (calls[0] === undefined) throw new Error('The function has sent no script');
  return calls[0];
}

/** The same for a function that sends through a master, which appends the admission proof. */
function captureOnMaster(send: (master: LockSource) => Promise<unknown>): ScriptCall {
  const masterOf = (run: RunScript): LockSource => ({
    address: 'a:1',
    scan: () => Promise.reject(new Error('only scripts are captured')),
    revokeAdmission: () => {},
    run: (script, numKeys, args) => run(script, args.slice(0, numKeys).map(String), args.slice(numKeys)),
  });
  return { ...captureCall((run) => send(masterOf(run))), proof: '' };
}

export function acquireCall(command: AcquireCommand): ScriptCall {
  return { script: acquireScript(command), keys: command.keys, args: encodeAcquire(command), proof: '' };
}

export function extendCall(request: ExtendRequest): ScriptCall {
  return { script: EXTEND, keys: request.keys, args: encodeExtend(request), proof: '' };
}

export function releaseCall(request: ReleaseRequest): ScriptCall {
  return { script: RELEASE, keys: request.keys, args: encodeRelease(request), proof: '' };
}

/** Returns the one command in which a connection sends these calls. */
export function groupCall(proof: string, first: ScriptCall, ...others: readonly ScriptCall[]): ScriptCall {
  const tryOf = ({ script, keys, args }: ScriptCall): Try => ({
    request: { script, numKeys: keys.length, args: [...keys, ...args], proof, isUrgent: true, isWanted: () => true },
    useSha: true,
    resolve: () => {},
    fail: () => {},
  });
  const group = new ScriptGroup(tryOf(first));
  if (!others.every((call) => group.tryAdd(tryOf(call)))) throw new Error('These calls do not form a group');
  const [key, ...args] = group.args;
  return { script: first.script, keys: [String(key)], args, proof };
}

export function verifyCall(keys: readonly string[], ...request: Required<Parameters<typeof encodeVerify>>): ScriptCall {
  return { script: VERIFY, keys, args: encodeVerify(...request), proof: '' };
}

export function checkLocksCall(...locks: Parameters<typeof checkLocks>[1]): ScriptCall {
  return captureCall((run) => checkLocks(run, locks));
}

export function startGraceCall(...request: LaterParameters<typeof startGrace>): ScriptCall {
  return captureCall((run) => startGrace(run, ...request));
}

export function writeBackCall(...locks: Parameters<typeof writeBack>[1]): ScriptCall {
  return captureCall((run) => writeBack(run, locks));
}

export function writeFencingTokenCall(
  keys: readonly string[],
  ...request: Required<Parameters<typeof encodeWriteFencingToken>>
): ScriptCall {
  return { script: WRITE_FENCING_TOKEN, keys, args: encodeWriteFencingToken(...request), proof: '' };
}

export function leaveQueuesCall(keys: readonly string[], waiterId: string): ScriptCall {
  return { script: LEAVE_QUEUES, keys, args: encodeLeaveQueues(waiterId), proof: '' };
}

export function readKeyCall(key: string, permitCount: number, lookup?: PermitLookup): ScriptCall {
  return captureOnMaster((master) => readKey(master, key, permitCount, lookup));
}

export function readLocksCall(...request: LaterParameters<typeof readLocks>): ScriptCall {
  return captureOnMaster((master) => readLocks(master, ...request));
}

/** @param newId takes the place of the random id that the library proposes */
export function assignRunIdCall(newId: string, uptimeS: number | null): ScriptCall {
  const call = captureCall((run) => withSubstituteRunId({ ...parseServerInfo(null, 1, null), uptimeS }, 'A', run));
  return { ...call, args: call.args.with(0, newId) };
}

// The library has no encoders for the remaining scripts, because it passes their few arguments as they are.

export function repairCall(keys: readonly string[], token: string, ttlMs: number): ScriptCall {
  return { script: REPAIR, keys, args: [token, ttlMs], proof: '' };
}

export function deleteOrphanCall(keys: readonly string[], token: string, keepMs = 0, revokeForMs?: number): ScriptCall {
  return { script: DELETE_ORPHAN, keys, args: encodeDeleteOrphan(token, keepMs, revokeForMs), proof: '' };
}

export function probeWritesCall(key: string): ScriptCall {
  return { script: PROBE_WRITES, keys: [key], args: [], proof: '' };
}

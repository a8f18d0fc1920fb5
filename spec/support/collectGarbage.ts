import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');

/** Runs a full garbage collection. It spares the target of a `WeakRef` that was created or read in the same turn. */
export const collectGarbage = runInNewContext('gc') as () => void;

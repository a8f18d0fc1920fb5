import type { LockConfig } from '../../lib/config/LockConfig';
import type { MasterEndpoint } from '../../lib/config/MasterEndpoint';
import { resolveMasters as resolve } from '../../lib/config/resolveMasters';
import type { Warn } from '../../lib/config/settings/reloadWarnings';
import type { ContextLike } from '../../lib/contract/Context';
import type { IReferences } from '../../lib/contract/References';

/** The library's function of this name, for specs that need no signal or do not look at the warnings. */
export function resolveMasters(
  context: ContextLike,
  config: LockConfig,
  references: IReferences | null,
  signal: AbortSignal | null = null,
  warn: Warn = () => {},
): Promise<readonly MasterEndpoint[]> {
  return resolve(context, config, references, signal, warn, warn);
}

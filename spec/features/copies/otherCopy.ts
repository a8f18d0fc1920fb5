import { join } from 'node:path';
import type * as Library from '../../../lib';
import { bundle } from '../../support/typescript';

/** Loads the current library again, with its own copy of the dependencies, as a bundler does for another entry point. */
export function otherCopy(): typeof Library {
  const file = bundle(join(__dirname, '../../../lib/index.ts'));
  delete require.cache[require.resolve(file)];
  // eslint-disable-next-line @typescript-eslint/no-require-imports
  return require(file) as typeof Library;
}

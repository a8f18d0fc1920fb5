/** Part of the `prepare` script, which npm runs before it packs the package or installs it from a directory or git. */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';

const ROOT = dirname(import.meta.dirname);

if (!existsSync(`${ROOT}/node_modules/rollup`)) {
  console.error(`This package is not built yet, and its compiler is missing: run "npm ci" in ${ROOT} first.`);
  process.exit(1);
}

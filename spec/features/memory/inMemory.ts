/** Runs specs that are written for real masters against `memory://`, to check that both behave alike. */

import { createRequire } from 'node:module';
import { basename, join } from 'node:path';
import type { Suite } from 'mocha';
import { useMemory } from '../../support/masters';

const load = createRequire(__filename);

/**
 * Put this tag in the title of a test or suite that cannot run on `memory://`, because it makes masters fail, edits
 * their data or counts their commands.
 */
const REAL_MASTERS_TAG = '@real-masters';

/** `memory://` is always a single master, so suites for larger sets would only repeat the same tests. */
const LARGER_SETS = /\b[345] masters\b/;

/**
 * Defines the suites of a spec file again, with `memory://` in place of real masters.
 *
 * @param file the path of the spec, relative to spec/features
 */
export function describeInMemory(file: string): void {
  describe(`${basename(file, '.spec.ts')}, with memory://`, function () {
    before('use memory://', () => useMemory(true));
    after('use real masters again', () => useMemory(false));
    const path = load.resolve(join(__dirname, '..', file));
    // A cached module would define no suites. Evict it before loading it here, and again afterwards, in case Mocha
    // loads the same file in this process later.
    delete load.cache[path];
    load(path);
    delete load.cache[path];
    removeUnsupported(this);
  });
}

function removeUnsupported(suite: Suite): void {
  suite.suites = suite.suites.filter(({ title }) => !title.includes(REAL_MASTERS_TAG) && !LARGER_SETS.test(title));
  suite.tests = suite.tests.filter(({ title }) => !title.includes(REAL_MASTERS_TAG));
  suite.suites.forEach(removeUnsupported);
}

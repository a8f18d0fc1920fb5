import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { bundle, QUIET } from '../../support/typescript';
import { SHORT_LOCKS } from './shortLocks';

/**
 * With these flags, the count does not depend on the machine's speed or load. Optimized code allocates differently, and is
 * compiled in the background, and V8 would otherwise resize the young generation by the rate of allocation.
 */
const DETERMINISTIC = ['--jitless', '--min-semi-space-size=16', '--max-semi-space-size=16'];

/** With a plain `Map` in place of one `ShortLivedMap`, a call leaves up to 1,800 bytes. */
const MAX_BYTES = 100;

describe('A short lock leaves next to nothing in the old generation of the heap:', () => {
  for (const name of Object.keys(SHORT_LOCKS)) {
    it(name, async () => {
      const args = [...DETERMINISTIC, '--expose-gc', QUIET, bundle(join(__dirname, 'promotedBytesProcess.ts')), name];
      const { stdout } = await promisify(execFile)(process.execPath, args);

      expect(JSON.parse(stdout)).to.be.at.most(MAX_BYTES);
    });
  }
});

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

/** These calls need an object that V8 promotes however briefly it is used. */
const MAX_BYTES_BY_NAME: Readonly<Record<string, number>> = {
  // On Node.js 20, each `AbortSignal` has hidden classes of its own.
  'withLock that reads the signal of its lease': 1_500,
  'using of the drop-in class': 2_000,
};

describe('A short lock leaves next to nothing in the old generation of the heap:', () => {
  for (const name of Object.keys(SHORT_LOCKS)) {
    it(name, async () => {
      const args = [...DETERMINISTIC, '--expose-gc', QUIET, bundle(join(__dirname, 'promotedBytesProcess.ts')), name];
      const { stdout } = await promisify(execFile)(process.execPath, args);

      expect(JSON.parse(stdout)).to.be.at.most(MAX_BYTES_BY_NAME[name] ?? MAX_BYTES);
    });
  }
});

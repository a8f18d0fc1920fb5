import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { addressesOf, useMasters } from '../../support/locks';
import { bundle, QUIET } from '../../support/typescript';
import { PATIENT_MS } from '../../support/until';
import type { OrphanBytesInput } from './orphanBytesProcess';

const PREFIXES: Readonly<Record<string, readonly string[]>> = {
  'one key': ['orders'],
  'several keys': ['a', 'b', 'c', 'd', 'e'],
  'a long key with one character beyond ASCII': ['€'.padEnd(600, 'k')],
};

describe('An orphaned lock takes no more of the heap than it counts towards the limit, with', () => {
  const masters = useMasters(3);

  for (const [name, prefixes] of Object.entries(PREFIXES)) {
    it(name, async () => {
      await masters[0]?.kill();
      const input: OrphanBytesInput = { connections: addressesOf(masters), prefixes };
      // Code that is compiled or discarded during the run would change the size of the heap.
      const flags = ['--jitless', '--no-flush-bytecode', '--expose-gc', QUIET];
      const args = [...flags, bundle(join(__dirname, 'orphanBytesProcess.ts')), JSON.stringify(input)];
      const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: PATIENT_MS });
      const { real, estimated } = JSON.parse(stdout) as { readonly real: number; readonly estimated: number };

      expect(real).to.be.within(estimated / 2, estimated);
    });
  }
});

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { bundle } from '../../support/typescript';

describe('A process with --frozen-intrinsics', () => {
  it('lets a call wait for a running callback, and detects a deadlock beyond the default length of a stack trace', async () => {
    const program = bundle(join(__dirname, 'frozenIntrinsics.ts'));
    const { stdout } = await promisify(execFile)(process.execPath, ['--frozen-intrinsics', program]);

    expect(stdout).to.equal('waited\nDEADLOCK\n');
  });
});

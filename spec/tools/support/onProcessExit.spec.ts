import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { TYPESCRIPT } from '../../support/typescript';

const FIXTURE = join(__dirname, 'fixtures/cleanups.ts');

describe('onProcessExit', () => {
  it('runs the cleanups in reverse order, continues after an error, and makes the process fail', () => {
    const { stdout, stderr, status } = spawnSync(process.execPath, [...TYPESCRIPT, FIXTURE], { encoding: 'utf8' });

    expect(stdout.trimEnd().split('\n')).to.eql(['kill the writer', 'failing cleanup', 'remove the folder']);
    expect(stderr).to.contain('Error: the cleanup failed');
    expect(status).not.to.equal(0);
  });
});

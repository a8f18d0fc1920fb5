import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { useMasters } from '../../support/locks';
import { TYPESCRIPT } from '../../support/typescript';

describe('The imported library', () => {
  const masters = useMasters(1);

  it('loads no further file, so that a stubbed file system or a reset of the modules cannot affect it', async () => {
    const args = [...TYPESCRIPT, join(__dirname, 'lateLoading.ts'), String(masters[0]?.port)];

    const { stdout } = await promisify(execFile)(process.execPath, args);

    // The server is neither a cluster node nor a Sentinel.
    expect(JSON.parse(stdout)).to.deep.equal({ results: ['held', 'held', 'refused', 'refused'], loaded: [] });
  });
});

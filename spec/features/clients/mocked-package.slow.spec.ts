import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { TYPESCRIPT } from '../../support/typescript';

describe('Importing the library', () => {
  it('works if a test has replaced ioredis with a mock, and a lock with a URI then names the mock', async () => {
    const args = [...TYPESCRIPT, join(__dirname, 'mockedPackage.ts')];
    const { stdout } = await promisify(execFile)(process.execPath, args, { env: { ...process.env, NODE_ENV: 'test' } });

    expect(stdout).to.match(/^one holder\nBAD_CONNECTION .*ioredis.*mock.*memory:\/\//);
  });
});

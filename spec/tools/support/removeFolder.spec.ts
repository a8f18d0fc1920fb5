import { expect } from 'chai';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { removeFolder } from '../../support/removeFolder';
import { PATIENT_MS, until } from '../../support/until';

/** Writes files for a while, or until the folder is removed. */
const WRITER = `
  const { writeFileSync } = require('node:fs');
  const end = performance.now() + 200;
  for (let count = 0; performance.now() < end; count++) {
    try { writeFileSync(process.argv[1] + '/' + count, ''); } catch { break; }
  }`;

describe('removeFolder', () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'remove-folder-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  it('removes a folder with its content, and accepts a missing one', () => {
    mkdirSync(join(folder, 'inner'));
    writeFileSync(join(folder, 'inner/file'), '');
    removeFolder(folder);

    expect(existsSync(folder)).to.equal(false);
    removeFolder(folder);
  });

  it('keeps trying while exiting processes still write files into the folder', async () => {
    const writers = [1, 2].map((index) => {
      const inner = join(folder, String(index));
      mkdirSync(inner);
      return spawn(process.execPath, ['-e', WRITER, inner], { stdio: 'ignore' });
    });
    const ended = Promise.all(writers.map((writer) => once(writer, 'exit')));
    await until(
      () => writers.every((_, index) => readdirSync(join(folder, String(index + 1))).length > 0),
      'both processes have written a file',
      PATIENT_MS,
    );
    removeFolder(folder);

    expect(existsSync(folder)).to.equal(false);
    await ended;
  });
});

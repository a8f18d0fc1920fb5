import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect } from 'chai';
import { bundle } from '../../support/typescript';

describe('The import', () => {
  /** Loads the package after the code that disguises the runtime, and returns what it has thrown. */
  function load(disguise: string): string {
    const library = JSON.stringify(bundle(join(__dirname, '../../../lib/index.ts')));
    const program = `${disguise}; try { require(${library}); } catch ({ message }) { console.log(message); }`;
    return spawnSync(process.execPath, ['-e', program], { encoding: 'utf8' }).stdout;
  }
  const as = (name: string, version: string): string => `process.versions.${name} = '${version}'`;

  for (const [found, disguise] of [
    [`Node.js ${process.versions.node}`, 'delete Map.prototype.getOrInsertComputed'],
    ['Bun 1.4.12', as('bun', '1.4.12')],
    ['Deno 2.8.0', as('deno', '2.8.0')],
  ] as const) {
    it(`names the runtime that it has found, and those that it needs (${found.split(' ')[0]})`, () => {
      expect(load(disguise)).to.include('Node.js 26, Bun 1.5 or Deno 2.9').and.include(`is ${found}`);
    });
  }

  it('accepts later versions', () => {
    expect([load(as('bun', '1.10.0')), load(as('deno', '3.0.0'))]).to.eql(['', '']);
  });
});

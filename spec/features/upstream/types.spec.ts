import { expect } from 'chai';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const REDLOCK = join(__dirname, '../../../node_modules/redlock');

/** If a package has `exports`, TypeScript finds its declarations only next to the exported files. */
describe('The TypeScript types of redlock', () => {
  it('are not next to the files that the package exports, so the build needs a path mapping', () => {
    const { exports } = JSON.parse(readFileSync(join(REDLOCK, 'package.json'), 'utf8')) as {
      readonly exports: { readonly '.': Readonly<Record<string, string>> };
    };
    const files = Object.values(exports['.']);
    expect(files).to.include('./dist/esm/index.js');
    const declarations = files.map((file) => join(REDLOCK, file.replace(/\.js$/, '.d.ts')));

    expect(declarations.filter(existsSync)).to.eql([]);
    expect(existsSync(join(REDLOCK, 'dist/index.d.ts'))).to.equal(true);
  });
});

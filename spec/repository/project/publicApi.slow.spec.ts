import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { rollup } from 'rollup';
import { dts } from 'rollup-plugin-dts';
import ts from 'typescript';

const ROOT = join(__dirname, '../../..');
const LISTING = join(__dirname, 'publicApi.txt');

/** The declarations that an entry point of the package emits, without those of dependencies and of `index`. */
async function emitDeclarations(entryPoint: string): Promise<string> {
  const bundle = await rollup({
    input: join(ROOT, 'lib', `${entryPoint}.ts`),
    external: (id) => id === './index' || /^[@a-z]/.test(id),
    makeAbsoluteExternalsRelative: false,
    plugins: [dts({ tsconfig: join(ROOT, 'tsconfig.build.json') })],
  });
  const { output } = await bundle.generate({ paths: { './index': './index.js' } });
  return output[0].code;
}

/**
 * Prints declarations without comments, and with one exported name on each line. They are sorted, because the bundler
 * follows the order of the imports, which is no part of the API.
 */
function toListing(declarations: string): string {
  const file = ts.createSourceFile('listing.d.ts', declarations, ts.ScriptTarget.Latest);
  const printer = ts.createPrinter({ removeComments: true, newLine: ts.NewLineKind.LineFeed });
  const statements = file.statements.map((statement) => {
    const text = printer.printNode(ts.EmitHint.Unspecified, statement, file);
    return ts.isExportDeclaration(statement) ? text.replaceAll(/(?<=[{,]) /g, '\n    ').replace(' }', ',\n}') : text;
  });
  return statements.sort().join('\n');
}

describe('The public API', () => {
  it('is what publicApi.txt lists', async () => {
    const { exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { exports: object };
    const subpaths = Object.keys(exports).filter((subpath) => subpath !== './package.json');
    const sections: string[] = [];
    for (const subpath of subpaths) {
      const entryPoint = subpath === '.' ? 'index' : subpath.slice('./'.length);
      sections.push(`// ${entryPoint}.d.ts\n\n${toListing(await emitDeclarations(entryPoint))}\n`);
    }
    const listing = sections.join('\n');
    if (process.env['REWRITE'] === '1') writeFileSync(LISTING, listing);

    const advice = 'If the change is deliberate, run this spec with REWRITE=1. A break needs a step in CHANGELOG.md';
    expect(listing, advice).to.equal(readFileSync(LISTING, 'utf8'));
  });
});

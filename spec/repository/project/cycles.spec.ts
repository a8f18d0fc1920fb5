import { readdirSync, readFileSync } from 'node:fs';
import { join, posix, sep } from 'node:path';
import { expect } from 'chai';
import ts from 'typescript';

const LIB = join(__dirname, '../../../lib');

/** Maps each module to the modules that it imports. */
type ImportGraph = ReadonlyMap<string, readonly string[]>;

function readImportGraph(): ImportGraph {
  const files = readdirSync(LIB, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.ts'));
  return new Map(
    files.map((file) => {
      const module = file.replaceAll(sep, '/').replace(/\.ts$/, '');
      const specifiers = ts
        .preProcessFile(readFileSync(join(LIB, file), 'utf8'))
        .importedFiles.map(({ fileName }) => fileName);
      const relative = specifiers.filter((specifier) => specifier.startsWith('.'));
      return [module, relative.map((specifier) => posix.join(posix.dirname(module), specifier))];
    }),
  );
}

function findCycles(graph: ImportGraph): string[] {
  const cycles: string[] = [];
  const visited = new Set<string>();
  const visit = (module: string, trail: readonly string[]): void => {
    if (trail.includes(module)) cycles.push([...trail.slice(trail.indexOf(module)), module].join(' -> '));
    if (visited.has(module)) return;
    visited.add(module);
    for (const imported of graph.get(module) ?? []) visit(imported, [...trail, module]);
  };
  for (const module of graph.keys()) visit(module, []);
  return cycles;
}

// ESLint checks the direction of imports between folders. This spec finds cycles within a folder, including those
// through type imports.
describe('The imports of lib', () => {
  it('have no cycle', () => {
    const graph = readImportGraph();

    expect(graph.get('index')).to.include('api/RedisLock');
    expect(findCycles(graph)).to.deep.equal([]);
  });

  it('would be reported if they had one', () => {
    const graph = new Map(Object.entries({ entry: ['a', 'b'], a: ['b'], b: ['c'], c: ['a'] }));

    expect(findCycles(graph)).to.deep.equal(['a -> b -> c -> a']);
  });
});

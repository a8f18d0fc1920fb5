import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { expect } from 'chai';
import ts from 'typescript';

const ROOT = join(__dirname, '../..');
const LIB = join(ROOT, 'lib');

/** The declarations of the build for each file of `lib`, by its path without the extension. */
function emitDeclarations(): ReadonlyMap<string, string> {
  const { config } = ts.readConfigFile(join(ROOT, 'tsconfig.build.json'), ts.sys.readFile.bind(ts.sys)) as {
    config: object;
  };
  const { options, fileNames } = ts.parseJsonConfigFileContent(config, ts.sys, ROOT);
  const program = ts.createProgram(fileNames, { ...options, outDir: LIB, emitDeclarationOnly: true, noCheck: true });
  const emitted = new Map<string, string>();
  program.emit(undefined, (file, text) => {
    if (file.endsWith('.d.ts')) emitted.set(posix.relative(LIB, file).slice(0, -'.d.ts'.length), text);
  });
  return emitted;
}

function reachableFrom(start: string, emitted: ReadonlyMap<string, string>): ReadonlyMap<string, readonly string[]> {
  const reached = new Map<string, readonly string[]>();
  const open = [start];
  for (let file = open.pop(); file !== undefined; file = open.pop()) {
    if (reached.has(file)) continue;
    const imports = ts.preProcessFile(emitted.get(file) ?? '').importedFiles.map(({ fileName }) => fileName);
    reached.set(file, imports);
    const folder = posix.dirname(file);
    open.push(...imports.filter((name) => name.startsWith('.')).map((name) => posix.join(folder, name)));
  }
  return reached;
}

function exportedNames(text: string): readonly string[] {
  return ts.createSourceFile('x.d.ts', text, ts.ScriptTarget.Latest).statements.flatMap((statement) => {
    if (ts.isExportDeclaration(statement)) {
      const clause = statement.exportClause;
      return clause !== undefined && ts.isNamedExports(clause) ? clause.elements.map(({ name }) => name.text) : [];
    }
    const modifiers = ts.canHaveModifiers(statement) ? (ts.getModifiers(statement) ?? []) : [];
    const has = (kind: ts.SyntaxKind): boolean => modifiers.some((modifier) => modifier.kind === kind);
    if (!has(ts.SyntaxKind.ExportKeyword)) return [];
    if (has(ts.SyntaxKind.DefaultKeyword)) return ['default'];
    if (ts.isVariableStatement(statement)) {
      return statement.declarationList.declarations.map(({ name }) => (ts.isIdentifier(name) ? name.text : ''));
    }
    const { name } = statement as Partial<ts.DeclarationStatement>;
    return name !== undefined && ts.isIdentifier(name) ? [name.text] : [];
  });
}

describe('The emitted declarations', function () {
  this.timeout(300_000);
  let emitted: ReadonlyMap<string, string>;
  let reached: ReadonlyMap<string, readonly string[]>;

  before(() => {
    emitted = emitDeclarations();
    reached = reachableFrom('index', emitted);
  });

  it('expose only the expected files through the main entry point', () => {
    expect([...reached.keys()].sort()).to.deep.equal([
      'api/Lock',
      'api/Locker',
      'api/RedisLock',
      'api/factory',
      'api/inspection',
      'api/options',
      'api/status',
      'compat/Redlock',
      'compat/redlockTypes',
      'config/RedisLockConfig',
      'contract/CancelSignal',
      'contract/ConfigParams',
      'contract/Context',
      'contract/Descriptor',
      'contract/ErrorCode',
      'contract/References',
      'contract/component',
      'index',
      'lease/Lease',
      'lease/leaseData',
      'memory/resetMemoryLocks',
      'recipes/campaign',
      'recipes/oncePer',
      'recipes/singleFlight',
    ]);
  });

  it('export the same names as redlock 5 from the compatibility entry point, which exposes no further files', () => {
    const original = readFileSync(join(ROOT, 'node_modules', 'redlock', 'dist', 'index.d.ts'), 'utf8');
    const files = [...reachableFrom('redlock', emitted).keys()];

    expect(exportedNames(emitted.get('redlock') ?? '')).to.have.members(exportedNames(original));
    expect(files.filter((file) => !reached.has(file))).to.deep.equal(['redlock']);
  });

  it('contain no name that the entry point does not export', () => {
    const exported = exportedNames(emitted.get('index') ?? '');
    const hidden = [...reached.keys()].flatMap((file) =>
      exportedNames(emitted.get(file) ?? '')
        .filter((name) => !exported.includes(name))
        .map((name) => `${file}: ${name}`),
    );

    expect(exported).to.include.members(['RedisLock', 'Lease', 'isLockError']);
    expect(hidden).to.deep.equal([]);
  });

  it('import only pip-services4-commons-node, and do not depend on the types of Node', () => {
    const packages = [...reached.values()].flat().filter((name) => !name.startsWith('.'));
    const globals = [...reached.keys()].filter((file) =>
      /\bAbortSignal;|\bBuffer\b|\bNodeJS\b/.test(emitted.get(file) ?? ''),
    );

    expect([...new Set(packages)]).to.deep.equal(['pip-services4-commons-node']);
    expect(globals).to.deep.equal([]);
  });

  it('never refer to redlock or ioredis, not even in internal files', () => {
    const isNaming = /\b(?:from|import|require|types)\s*[(=]?\s*['"](?:redlock|ioredis)['"/]/;

    expect([...emitted.keys()]).to.include('quorum/RedlockEngine');
    expect([...emitted].filter(([, text]) => isNaming.test(text)).map(([file]) => file)).to.deep.equal([]);
  });
});

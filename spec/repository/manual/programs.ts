import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { buildSync } from 'esbuild';
import ts from 'typescript';
import { runsUntilSignal } from './fragments';
import { ROOT, type Block } from '../../support/pages';

const PACKAGE = 'pip-services4-redlock-node';
const LIMIT_MS = 30_000;
const CONFIG = 'tsconfig.json';
/** The banner from docs/recipes.md. Examples are bundled because a bundle starts faster than a TypeScript loader. */
const BANNER = "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);";

/** The result of a program. */
export interface Run {
  readonly output: readonly string[];
  /** Everything written to stderr, including process warnings. */
  readonly errors: string;
}

/**
 * Compiles and runs code blocks the way a user would: they import the package by name, so they can reach only its exports.
 */
export class Programs {
  /** The working directory of the programs. */
  readonly folder = mkdtempSync(join(tmpdir(), 'pages-'));
  /** How often each file has been written. The language service uses the count as the file's version. */
  private readonly written = new Map<string, number>();
  /** Shared by all blocks, so that the declarations of the dependencies are parsed only once. */
  private readonly compiler: ts.LanguageService;

  constructor() {
    symlinkSync(join(ROOT, 'node_modules'), join(this.folder, 'node_modules'));
    const paths = {
      [PACKAGE]: [join(ROOT, 'lib', 'index.ts')],
      [`${PACKAGE}/opentelemetry`]: [join(ROOT, 'lib', 'opentelemetry.ts')],
      [`${PACKAGE}/redlock`]: [join(ROOT, 'lib', 'redlock.ts')],
      redlock: [join(ROOT, 'node_modules', 'redlock', 'dist', 'index')],
    };
    const compilerOptions = { paths, types: ['node'], typeRoots: [join(ROOT, 'node_modules', '@types')] };
    const config = { extends: join(ROOT, CONFIG), compilerOptions, include: ['*.mts'] };
    writeFileSync(join(this.folder, CONFIG), JSON.stringify(config));
    this.compiler = ts.createLanguageService(this.compilerHost());
  }

  /** Returns the compiler errors in the blocks, each with its page and line. */
  check(blocks: readonly Block[]): readonly string[] {
    const files = new Map(blocks.map((block) => [this.write(block), block]));
    return [...files].flatMap(([path, block]) => {
      const found = [...this.compiler.getSyntacticDiagnostics(path), ...this.compiler.getSemanticDiagnostics(path)];
      return found.map(({ start = 0, messageText }) => {
        const line = block.text.slice(0, start).split('\n').length - 1;
        return `${block.file}:${block.line + line}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`;
      });
    });
  }

  /** Returns the completions that an editor offers with the cursor just before `text`. */
  completionsAt(text: string, block: Block): readonly string[] {
    const found = this.compiler.getCompletionsAtPosition(this.write(block), block.text.indexOf(text), {});
    return found?.entries.map(({ name }) => name) ?? [];
  }

  /** Bundles each block into a program. Pass all blocks at once, so that esbuild parses the library only once. */
  build(blocks: readonly Block[]): void {
    buildSync({
      entryPoints: blocks.map((block) => this.write(block)),
      outdir: this.folder,
      outExtension: { '.js': '.mjs' },
      tsconfig: join(this.folder, CONFIG),
      bundle: true,
      platform: 'node',
      // NestJS requires optional packages that are not installed, which would make bundling fail.
      external: ['@nestjs/*'],
      target: 'node26',
      format: 'esm',
      banner: { js: BANNER },
    });
  }

  /**
   * Runs a block that `build` has bundled, and waits for its process to exit. A block that runs until SIGTERM gets that signal
   * after its first output.
   *
   * @throws Error with the program's output if the program fails or does not exit
   */
  async run(block: Block, limitMs = LIMIT_MS): Promise<Run> {
    const running = promisify(execFile)(process.execPath, [this.bundleOf(block)], {
      cwd: this.folder,
      // Test runners set NODE_ENV. Without it, the example that uses `memory://` would print a warning.
      env: { ...process.env, NODE_ENV: 'test' },
      timeout: limitMs,
      killSignal: 'SIGKILL',
    });
    if (runsUntilSignal(block)) running.child.stdout?.once('data', () => running.child.kill('SIGTERM'));
    const { stdout, stderr } = await running;
    return { output: stdout.trimEnd().split('\n'), errors: stderr };
  }

  /** Starts a block that `build` has bundled. The caller has to end the process. */
  start(block: Block, variables: NodeJS.ProcessEnv = {}): ChildProcessWithoutNullStreams {
    return spawn(process.execPath, [this.bundleOf(block)], { cwd: this.folder, env: { ...process.env, ...variables } });
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }

  private pathOf({ file, line }: Block): string {
    return join(this.folder, `${basename(file, '.md')}-${line}.mts`);
  }

  private bundleOf(block: Block): string {
    return this.pathOf(block).replace(/\.mts$/, '.mjs');
  }

  private write(block: Block): string {
    const path = this.pathOf(block);
    writeFileSync(path, block.text);
    this.written.set(path, (this.written.get(path) ?? 0) + 1);
    return path;
  }

  private compilerHost(): ts.LanguageServiceHost {
    const { config } = ts.readConfigFile(join(this.folder, CONFIG), ts.sys.readFile.bind(ts.sys)) as { config: object };
    const { options } = ts.parseJsonConfigFileContent(config, ts.sys, this.folder);
    return {
      fileExists: ts.sys.fileExists.bind(ts.sys),
      readFile: ts.sys.readFile.bind(ts.sys),
      directoryExists: ts.sys.directoryExists.bind(ts.sys),
      // The packages of extras/ are linked, and their own dependencies can be found only from their real folders.
      realpath: (path) => realpathSync(path),
      getCompilationSettings: () => options,
      getCurrentDirectory: () => this.folder,
      getDefaultLibFileName: ts.getDefaultLibFilePath,
      getScriptFileNames: () => [...this.written.keys()],
      getScriptVersion: (path) => String(this.written.get(path) ?? 0),
      getScriptSnapshot: (path) => {
        const text = ts.sys.readFile(path);
        return text === undefined ? undefined : ts.ScriptSnapshot.fromString(text);
      },
    };
  }
}

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onProcessExit } from '../../support/onProcessExit';
import { removeFolder } from '../../support/removeFolder';
import { type Mutant, mutate, ROOT } from './Mutant';

/** The fixtures that run a program in a process of its own also load the manual. */
const PAGES = ['README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'docs'];
const COPIED = ['lib', 'spec', 'scripts', 'examples', 'package.json', 'tsconfig.json', '.mocharc.json', ...PAGES];

/** Mocha cannot interrupt a bug that loops without yielding. */
const MAX_RUN_MS = 300_000;

/** A test or a failed hook in Mocha's JSON report. `err` is empty if the test has passed. */
export interface TestResult {
  readonly fullTitle: string;
  readonly err: { readonly message?: string; readonly code?: string };
}

export interface Report {
  /** Hooks are not among these. */
  readonly tests: readonly TestResult[];
  readonly failures: readonly TestResult[];
}

/** A temporary copy of the project. Bugs are planted only here, so that not even a killed check leaves one in the source. */
export class Workspace {
  readonly #folder = mkdtempSync(join(tmpdir(), 'redlock-mutants-'));

  constructor() {
    onProcessExit(() => removeFolder(this.#folder));
    for (const path of COPIED) cpSync(join(ROOT, path), this.#path(path), { recursive: true });
    symlinkSync(join(ROOT, 'node_modules'), this.#path('node_modules'), 'junction');
  }

  /** Runs the tests of one file whose titles contain any of these texts. */
  async run(spec: string, titles: readonly string[]): Promise<Report> {
    const reportPath = this.#path('report.json');
    rmSync(reportPath, { force: true });
    const pattern = titles.map((title) => title.replace(/[^\w ]/g, '\\$&')).join('|');
    const args = [
      '--no-parallel',
      '--exit',
      '--grep',
      `(?:${pattern})`,
      '-R',
      'json',
      '-O',
      'output=report.json',
      spec,
    ];
    const mocha = spawn(process.execPath, [require.resolve('mocha/bin/mocha.js'), ...args], {
      cwd: this.#folder,
      stdio: ['ignore', 'ignore', 'inherit'],
      timeout: MAX_RUN_MS,
      killSignal: 'SIGKILL',
    });
    const unregister = onProcessExit(() => mocha.kill());
    await once(mocha, 'exit').finally(unregister);
    // There is no report if Mocha could not load the spec, or was killed.
    if (!existsSync(reportPath)) return { tests: [], failures: [] };
    return JSON.parse(readFileSync(reportPath, 'utf8')) as Report;
  }

  /** Plants a bug, runs the test that must catch it, and removes the bug again. Mocha rebuilds the Lua module itself. */
  async runWith(mutant: Mutant): Promise<Report> {
    const path = this.#path(mutant.file);
    const source = readFileSync(path, 'utf8');
    writeFileSync(path, mutate(source, mutant));
    try {
      return await this.run(mutant.spec, [mutant.title]);
    } finally {
      writeFileSync(path, source);
    }
  }

  #path(path: string): string {
    return join(this.#folder, path);
  }
}

import { expect } from 'chai';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { PATIENT_MS, until } from '../../support/until';
import { bundle, TYPESCRIPT } from '../../support/typescript';

const DEMO = join(__dirname, '../../../examples/ledger/demo.ts');

describe('The ledger demo', function () {
  // Each run starts up to nine processes.
  this.timeout(300_000);
  let folder: string;

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledger-spec-'));
    // Share this run's tsx cache, so that the demo does not compile the same files again.
    const cache = `tsx-${process.geteuid?.() ?? userInfo().username}`;
    mkdirSync(join(tmpdir(), cache), { recursive: true });
    symlinkSync(join(tmpdir(), cache), join(folder, cache));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  let last: DemoRun | null = null;
  afterEach(async () => {
    // The demo may still be running after a failed test.
    last?.child.kill();
    await last?.end();
  });

  const demo = (...args: readonly string[]) => (last = new DemoRun(folder, args));
  /** Runs the demo with one append that lasts for twice the TTL. */
  function demoWithSlowAppend(how: 'waiting' | 'blocked'): DemoRun {
    const env = { NODE_OPTIONS: `--require "${bundle(join(__dirname, 'slowAppend.ts'))}"`, SLOW_APPEND: how };
    return (last = new DemoRun(folder, ['--workers', '2', '--lines', '10'], env));
  }
  /** The files that the demo left behind, apart from the tsx cache. */
  const leftovers = () => readdirSync(folder).filter((name) => !name.startsWith('tsx-'));

  it('loses no line under the lock while two masters are killed and one restarts', async () => {
    const picture = join(folder, 'timeline.svg');
    const run = demo('--lines', '15', '--svg', picture);
    expect(await run.end()).to.eql({ code: 0, signal: null });

    expect(run.output).to.match(/master 2 hangs after line \d+: [^]+ master 2 resumes after line \d+\n/);
    expect(run.output).to.match(/masters 1 and 2 killed after line 3\d: 3 of 5 are left/);
    expect(run.output).to.match(/master 1 is back after line \d+ without its data; master 2 stays dead/);
    expect(run.output).to.match(/ s {2}\[#{10}\.{10}\] 30 of 60 lines\n/);
    const rows = run.reportRows();
    expect(rows.get('Lines written')).to.equal('60 of 60');
    expect(rows.get('Order')).to.match(/^intact: numbered 1 to 60,/);
    expect(rows.get('Lost updates')).to.equal('0');
    expect(rows.get('Waits for the lock')).to.match(
      /^median [\d.]+ ms, p99 [\d.]+ ms, longest [\d.]+ ms(; \d+ left to expire after an unconfirmed release)?$/,
    );
    expect(rows.get('Master 1')).to.match(/killed at line 3\d, back at line \d+; now \w+ for \d of 4 workers/);
    expect(rows.get('Master 2')).to.match(/killed at line 3\d, stayed dead; now .*unavailable for [1-4] of 4 workers/);
    for (const index of [3, 4, 5]) {
      const up = /:\d+ +up all the time; now .*ready for \d of 4 workers.*, round trip [\d.]+ ms$/;
      expect(rows.get(`Master ${index}`)).to.match(up);
    }
    expect(run.output).to.contain('All 60 lines are there, in order, although masters failed during the run.');

    const lines = run.output.split('\n');
    for (let index = 1; index <= 4; index++)
      expect(lines.join('\n')).to.match(new RegExp(`^ {2}worker-${index}[ #]*$`, 'm'));
    for (let index = 3; index <= 5; index++) expect(lines).to.contain(`  master ${index}  ${'='.repeat(88)}`);
    const svg = readFileSync(picture, 'utf8');
    for (const name of ['worker-4', 'master 5']) expect(svg).to.contain(`>${name}</text>`);
    rmSync(picture);
    expect(leftovers()).to.eql([]);
  });

  it('loses no line while one append lasts for twice the TTL', async () => {
    const run = demoWithSlowAppend('waiting');
    expect(await run.end(), run.output).to.eql({ code: 0, signal: null });

    expect(run.errors).to.contain('slow append');
    expect(run.reportRows().get('Lines written')).to.equal('20 of 20');
  });

  it('reports a lock that was lost because its worker was blocked', async () => {
    const run = demoWithSlowAppend('blocked');
    expect(await run.end()).to.eql({ code: 1, signal: null });

    expect(run.reportRows().get('Failure')).to.match(/^worker-1: LOCK_LOST: /);
  });

  it('reports how many lines are lost without the lock', async () => {
    const run = demo('--no-lock', '--lines', '100');
    expect(await run.end()).to.eql({ code: 1, signal: null });

    const rows = run.reportRows();
    const lost = Number(rows.get('Lost updates'));
    expect(lost).to.be.greaterThan(0);
    expect(rows.get('Lines written')).to.equal(`${400 - lost} of 400`);
    expect(run.output).to.contain(`${lost} of 400 lines were lost`);
    expect(leftovers()).to.eql([]);
  });

  it('fails with the reason when a worker is killed', async () => {
    const run = demo('--workers', '1', '--lines', '1000');
    const [, pid] = await run.prints(/ready: (\d+)\n/);
    process.kill(Number(pid), 'SIGKILL');
    expect(await run.end()).to.eql({ code: 1, signal: null });

    const rows = run.reportRows();
    expect(rows.get('Failure')).to.equal('worker-1: terminated by SIGKILL');
    expect(run.output).to.contain(`FAILED: something went wrong, and ${rows.get('Lost updates')} of 1000 lines are`);
    expect(leftovers()).to.eql([]);
  });

  it('leaves no worker, master or file behind when it is interrupted', async () => {
    const run = demo('--workers', '1', '--lines', '400');
    const [, addresses = ''] = await run.prints(/masters up: (.*)\n/);
    // From here on, the worker is writing to the directory.
    await run.prints(/ of 400 lines\n/);
    run.child.kill('SIGINT');
    // The workers share the demo's pipes, so the pipes close only when the last worker has exited.
    expect(await run.end()).to.eql({ code: null, signal: 'SIGINT' });

    // The demo kills its masters when it exits, but does not wait for them.
    const codes = (): Promise<readonly unknown[]> => Promise.all(addresses.split(' ').map(connectionErrorCode));
    await until(
      async () => (await codes()).every((code) => code === 'ECONNREFUSED'),
      'the masters have exited',
      PATIENT_MS,
    );
    expect(await codes()).to.have.length(5);
    expect(leftovers()).to.eql([]);
  });

  it('prints one line and exits with code 2 when an argument is invalid', async () => {
    const run = demo('--lines', 'many');
    expect(await run.end()).to.eql({ code: 2, signal: null });
    expect(run.errors).to.equal('--lines takes a whole number from 1 to 1000, not "many"; --help shows the options\n');
    expect(run.output).to.equal('');
  });

  it('prints its options with --help', async () => {
    const run = demo('--help');
    expect(await run.end()).to.eql({ code: 0, signal: null });
    for (const option of ['--lines', '--workers', '--no-lock', '--svg', '--help'])
      expect(run.output).to.contain(`  ${option} `);
  });
});

/** One run of the demo, started as a user would start it, with its temporary files in the given directory. */
class DemoRun {
  readonly child: ChildProcess;
  output = '';
  errors = '';
  readonly #closed: Promise<unknown>;

  constructor(folder: string, args: readonly string[], env: NodeJS.ProcessEnv = {}) {
    this.child = spawn(process.execPath, [...TYPESCRIPT, DEMO, ...args], {
      env: { ...process.env, ...env, TMPDIR: folder },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.child.stdout?.setEncoding('utf8').on('data', (text: string) => (this.output += text));
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => (this.errors += text));
    this.#closed = once(this.child, 'close');
  }

  /** Waits until the output of the demo matches. */
  async prints(pattern: RegExp): Promise<RegExpExecArray> {
    await until(() => pattern.test(this.output), `the demo prints ${pattern}`, PATIENT_MS);
    return pattern.exec(this.output) as RegExpExecArray;
  }

  async end() {
    await this.#closed;
    return { code: this.child.exitCode, signal: this.child.signalCode };
  }

  /** The table of the report, by the name of each row. */
  reportRows(): ReadonlyMap<string, string> {
    const [, table = ''] = this.output.split('Result\n');
    return new Map(
      [...table.matchAll(/^ {2}(\S.{17}) (.+)$/gm)].map(([, name = '', value = '']) => [name.trim(), value.trim()]),
    );
  }
}

async function connectionErrorCode(address: string): Promise<string | undefined> {
  const [host = '', port] = address.split(':');
  const socket = connect(Number(port), host);
  try {
    await once(socket, 'connect');
    return 'connected';
  } catch (error) {
    return (error as { readonly code?: string }).code;
  } finally {
    socket.destroy();
  }
}

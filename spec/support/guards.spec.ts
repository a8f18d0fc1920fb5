import { expect } from 'chai';
import { execFile } from 'node:child_process';
import { join } from 'node:path';

const ROOT = join(__dirname, '../..');
const MOCHA = join(ROOT, 'node_modules/mocha/bin/mocha.js');
const FIXTURE = join(__dirname, 'fixtures/leaks.ts');

interface Report {
  readonly stats: { readonly tests: number; readonly passes: number };
  readonly failures: readonly { readonly fullTitle: string; readonly err: { readonly message: string } }[];
}

describe('The leak checks of the test suite', function () {
  // This starts and compiles another process, and the machine may be busy.
  this.timeout(300_000);

  let report: Report;
  let exitCode: number | null;
  const messagesOf = (suite: string) =>
    report.failures.filter(({ fullTitle }) => fullTitle.startsWith(suite)).map(({ err }) => err.message);

  before(async () => {
    const run = await runMocha('guards.ts', FIXTURE);
    exitCode = run.exitCode;
    report = JSON.parse(run.stdout) as Report;
  });

  it('make the run fail', () => {
    expect(exitCode).to.be.above(0);
    expect(report.stats.passes).to.equal(9);
  });

  for (const [suite, kind] of [
    ['timer', '1 x timer'],
    ['short timer', '1 x timer'],
    ['timer without a mocha timeout', '1 x timer'],
    ['listening socket', '1 x listening socket'],
    ['socket', '2 x socket'],
    ['child process', '1 x pipe or unix socket, 1 x child process'],
  ] as const) {
    it(`name a suite that leaves a ${suite}`, () => {
      expect(messagesOf(`${suite} "after all" hook: leaves nothing behind`)).to.eql([
        `"${suite}" (${FIXTURE}) left behind: ${kind}`,
      ]);
    });
  }

  it('name a suite that adds too many listeners to an emitter', () => {
    const [message, ...more] = messagesOf('listeners "after all" hook');
    expect(message).to.match(/^"listeners" .* left behind: MaxListenersExceededWarning: .*SIGUSR2/);
    expect(more).to.eql([]);
  });

  it('name a test outside of any suite', () => {
    expect(messagesOf('"after all" hook')).to.eql(['"timer outside of any suite" left behind: 1 x timer']);
  });

  it('accept a suite that leaves nothing, whatever was left before it', () => {
    expect(messagesOf('nothing')).to.eql([]);
  });
});

describe('The check for lost assertions', function () {
  this.timeout(300_000);

  it('fails exactly those tests that have caught a failed assertion', async () => {
    const { stdout } = await runMocha('lostAssertions.ts', join(__dirname, 'fixtures/lostAssertions.ts'));
    const { failures } = JSON.parse(stdout) as Report;

    const lost = 'an assertion failed, but its error was lost: AssertionError:';
    expect(failures.map(({ fullTitle, err }) => [fullTitle, err.message])).to.eql([
      ['A test loses a comparison', `${lost} the holders: expected 2 to equal 1`],
      ['A test loses a failure', `${lost} the callback has run`],
      ['A test fails by itself', 'it is reported once'],
    ]);
  });
});

describe('The check for unhandled rejections', function () {
  this.timeout(300_000);

  it('reports each test that leaves one, and lets the following tests run', async () => {
    const { stdout } = await runMocha('unhandledRejections.ts', join(__dirname, 'fixtures/rejections.ts'));
    const { stats, failures } = JSON.parse(stdout) as Report;

    const unhandled = 'a rejection was not handled:';
    expect(failures.map(({ fullTitle, err }) => [fullTitle, err.message])).to.eql([
      ['A test leaves an error', `${unhandled} Error: nobody handles this`],
      ['A test leaves a string', `${unhandled} nor this`],
      ['A test whose cleanup ends a call fails before it awaits that call', 'the first failure'],
      ['"after all" hook: afterAll in "{root}"', `${unhandled} Error: after the last test`],
    ]);
    expect(stats.tests).to.equal(6);
  });
});

function runMocha(
  hooks: string,
  fixture: string,
): Promise<{ readonly stdout: string; readonly exitCode: number | null }> {
  const config = ['--no-config', '--require', 'tsx/cjs', '--require', join(ROOT, 'spec/support', hooks)];
  return new Promise((resolve) => {
    const args = [MOCHA, ...config, '--reporter', 'json', '--exit', fixture];
    const child = execFile(process.execPath, args, { cwd: ROOT }, (_error, stdout) =>
      resolve({ stdout, exitCode: child.exitCode }),
    );
  });
}

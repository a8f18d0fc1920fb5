import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { parse } from 'yaml';
import { PATIENT_MS, until } from '../../support/until';
import { addressesOf, useLocks, useMasters } from '../../support/locks';
import { blocksOf, pageAt, PAGES } from '../../support/pages';
import { REDLOCK, urisOf, useCommand, type Ended } from '../../support/command';
import { useWork } from './work';

/** Returns the first code block in docs/command.md that has this language or contains this text. */
function blockWith(text: string): string {
  const blocks = PAGES.filter(({ file }) => file === 'docs/command.md').flatMap(blocksOf);
  return (
    blocks.find((block) => block.language === text || block.text.includes(text))?.text ?? expect.fail(`no ${text}`)
  );
}

const example = (name: string): string => pageAt(`examples/schedulers/${name}`).text;

/** Returns the value of a setting in a systemd unit. */
const valueIn = (unit: string, name: string): string => new RegExp(`^${name}=(.+)$`, 'm').exec(unit)?.[1] ?? '';

interface CronJob {
  readonly spec: {
    readonly schedule: string;
    readonly jobTemplate: {
      readonly spec: { readonly template: { readonly spec: { readonly containers: { command: string[] }[] } } };
    };
  };
}

describe('The documented uses of the redlock command', function () {
  this.timeout(300_000);
  const masters = useMasters(3);
  const locks = useLocks(Infinity);
  const work = useWork();
  const start = useCommand(() => urisOf(masters));

  /** Runs a documented line in the job folder, with `redlock` on the PATH. */
  const run = (line: string): ReturnType<typeof start> =>
    start([work.path, line], undefined, ['sh', '-c', 'cd "$0" && PATH="$0:$PATH" && export PATH && exec sh -c "$1"']);
  beforeEach('programs with the documented names', () => {
    const programs = {
      redlock: `exec ${REDLOCK.join(' ')} "$@"`,
      'report.sh': 'echo done',
      'dump.sh': 'echo data',
      'sync.sh': 'echo done',
      'deploy.sh': 'echo done',
    };
    for (const [name, text] of Object.entries(programs)) {
      writeFileSync(join(work.path, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    }
  });

  it('keep the last backup on a host that skips, but only if the whole line is inside the job', async () => {
    const [job = '', line] = /sh -c '(.*gzip.*)'/.exec(pageAt('docs/command.md').text) ?? [];
    const backupAfter = async (command = ''): Promise<string> =>
      (await run(`redlock run backup --skip --once-per 1h -- ${command}; gzip -dc backup.gz`).ended).output;

    expect([await backupAfter(job), await backupAfter(job), await backupAfter(line)]).to.eql(['data\n', 'data\n', '']);
    expect((await run('redlock run --help').ended).output).to.include(job);
  });

  const [, schedule = ''] = /^\S+ \* \* \* \* (.*)$/m.exec(blockWith('crontab')) ?? [];
  const cronJob = parse(example('cronjob.yml')) as CronJob;
  const { command = [] } = cronJob.spec.jobTemplate.spec.template.spec.containers[0] ?? {};
  const service = valueIn(example('nightly-report.service'), 'ExecStart')
    .replace('/usr/local/bin/', '')
    .replace('/opt/', './');
  for (const [name, line] of [
    ['a crontab', schedule],
    ['a script', blockWith('redlock run nightly-report --skip')],
    ['a systemd timer', service],
    ['Kubernetes', command.join(' ').replace('node_modules/.bin/', '')],
  ] as const) {
    it(`run a job from ${name} on one of three hosts, and print nothing on the others`, async () => {
      const hosts = await Promise.all([1, 2, 3].map(() => run(line).ended));
      const silent: Ended = { code: 0, output: '', errors: '' };
      expect(hosts.sort((a, b) => a.output.length - b.output.length)).to.eql([
        ...[silent, silent],
        { ...silent, output: 'done\n' },
      ]);
      const [, key = '', count = '', unit = ''] = /redlock run (\S+) .*--once-per (\d+)([mh])/.exec(line) ?? [];
      const lock = await locks.open({ connections: addressesOf(masters) });
      const { holders } = await lock.inspect(`${key} redlock:once`);
      // The run marker expires slightly before the period ends, to allow for early timers.
      const periodMs = Number(count) * (unit === 'h' ? 3_600_000 : 60_000);
      expect(holders[0]?.remainingMs).to.be.within(periodMs / 2, periodMs - 10_000);
    });
  }

  it('have well-formed units and schedules', () => {
    for (const text of ['nightly-report.timer', 'nightly-report.service', 'billing.service'].map(example)) {
      expect(text.trim().split('\n')).to.satisfy((lines: readonly string[]) =>
        lines.every((line) => /^(?:\[[A-Z]\w+\]|[A-Z]\w+=\S.*|#.*|)$/.test(line)),
      );
    }
    expect(valueIn(example('nightly-report.timer'), 'OnCalendar')).to.match(/^\*-\*-\* \d\d:\d\d:\d\d$/);
    // A unit without this setting cannot be enabled, so it would not start after a reboot.
    expect(valueIn(example('billing.service'), 'WantedBy')).to.equal('multi-user.target');
    expect(cronJob.spec.schedule).to.match(/^\d+ \d+ \* \* \*$/);
    expect(command.every((word) => typeof word === 'string')).to.equal(true);
  });

  it('let a script tell success from a busy lock', async () => {
    const script = blockWith('redlock run deploy');
    expect((await run(script).ended).output).to.equal('done\ndeployed\n');
    const lock = await locks.open({ connections: addressesOf(masters) });
    await lock.acquireLock(null, 'deploy', 600_000);
    expect((await run(script.replace('10m', '1ms')).ended).output).to.equal('another deploy is still running\n');
  });

  it('stop a systemd service with a single SIGTERM, after which another host takes over', async () => {
    const line = valueIn(example('billing.service'), 'ExecStart').replace('/usr/local/bin/', '');
    const billing = line.replace(/\/opt\S*/, './work');
    const first = run(`exec ${billing}`);
    await work.begun();
    const second = run(`exec ${billing}`);
    const lock = await locks.open({ connections: addressesOf(masters) });
    await until(async () => (await lock.inspect('billing')).waiters.length === 1, 'the other host waits', PATIENT_MS);
    first.child.kill('SIGTERM');
    await work.begun(2);
    await first.ended;
    second.child.kill('SIGTERM');
    await second.ended;
    expect(work.logged()).to.eql(['begin', 'TERM', 'begin', 'TERM']);
  });

  it('report who holds the lock only at a terminal or with --verbose', async () => {
    const lock = await locks.open({ connections: addressesOf(masters), options: { owner: 'web-1' } });
    await lock.acquireLock(null, 'job', 600_000);
    const shown = { terminal: '', log: '', verbose: '' };
    const commands = {
      terminal: run(`exec script -qec 'redlock run job -- echo done' /dev/null`),
      log: run('exec redlock run job -- echo done'),
      verbose: run('exec redlock run job --verbose -- echo done'),
    };
    for (const name of ['terminal', 'log', 'verbose'] as const) {
      for (const stream of [commands[name].child.stdout, commands[name].child.stderr]) {
        stream?.on('data', (text: string) => (shown[name] += text));
      }
    }
    const line = /^redlock: waiting for the lock "job", held by web-1 since \S+Z\r?\n$/;
    await until(() => line.test(shown.terminal), 'the terminal shows who holds the lock', PATIENT_MS);
    await until(() => line.test(shown.verbose), 'the log shows it with --verbose', PATIENT_MS);
    await until(async () => (await lock.inspect('job')).waiters.length === 3, 'all three are waiting', PATIENT_MS);
    await lock.releaseLock(null, 'job');
    await Promise.all(Object.values(commands).map(({ ended }) => ended));
    expect(shown.log).to.equal('done\n');
  });

  it('pass redirections and the limit on open files to the job', async () => {
    const before = 'ulimit -Sn 200; redlock run job --';
    const { output } = await run(
      `${before} sh -c 'ulimit -n; echo 3 >&3; echo 7 >&7; cat <&8; echo 9 >&9' 3> three 7> seven 8< report.sh 9>&1; true`,
    ).ended;
    expect(output).to.equal('200\n#!/bin/sh\necho done\n9\n');
    expect(['three', 'seven'].map((name) => readFileSync(join(work.path, name), 'utf8'))).to.eql(['3\n', '7\n']);
  });

  it("pass the pipes of a process substitution to the job, and none of Node's own", async () => {
    const inBash = async (line: string): Promise<string> => (await run(`bash -c '${line}'`).ended).output;
    expect(await inBash('redlock run job -- sh -c "cat <&5 >&6" 5< <(echo secret) 6> >(cat)')).to.equal('secret\n');

    const listPipes = 'bash -c "for fd in {3..49}; do test -p /dev/fd/\\$fd && echo \\$fd; done" 7< <(true)';
    expect(await inBash(`redlock run job -- ${listPipes}`)).to.equal('7\n');
  });

  it('report a full disk in one line, and exit quietly on a closed pipe', async () => {
    const full = await run('redlock --help > /dev/full').ended;
    expect(full.code).to.equal(74);
    expect(full.errors).to.match(/^redlock: The output could not be written: ENOSPC.*\n$/);
    expect(await run('redlock --help | true').ended).to.eql({ code: 0, output: '', errors: '' });
  });
});

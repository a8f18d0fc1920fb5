import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { PATIENT_MS, until } from '../../support/until';
import { useMasters } from '../../support/locks';
import { REDLOCK, urisOf, useCommand } from '../../support/command';
import { useWork } from './work';

/** Records every SIGTERM, and exits a second after the first. A shell would not do, because it can merge two signals. */
const SERVER = `
  const note = (word) => fs.appendFileSync('log', word + '\\n');
  process.on('SIGTERM', () => note('TERM')).once('SIGTERM', () => setTimeout(() => process.exit(3), 1_000));
  setInterval(() => {}, 1_000);
  note('begin');`;

/** Simulates a busy machine, on which the command runs for a while before `spawn` returns in redlock. */
const SLOW_START = `
  const [fs, processes] = [require('fs'), require('child_process')];
  const { spawn } = processes;
  processes.spawn = (file, args, options) => {
    const child = spawn(file, args, options);
    const isCommand = args.join().includes('echo begin');
    while (isCommand && !fs.existsSync('signalled')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    return child;
  };`;

describe('Signal handling in the redlock command', function () {
  this.timeout(300_000);
  const masters = useMasters(3);
  const work = useWork();
  const start = useCommand(() => urisOf(masters));
  const shell = (script: string, ...before: readonly string[]): ReturnType<typeof start> =>
    start([work.path, ...REDLOCK], undefined, [...before, 'sh', '-c', `cd "$0" && ${script}`]);

  const serve = (...before: readonly string[]): ReturnType<typeof start> =>
    start([work.path, ...REDLOCK, 'run', 'job', '--', process.execPath, '-e', SERVER], undefined, [
      ...[...before, 'sh', '-c', 'cd "$0" && exec "$@"'],
    ]);

  /** The descendants of a process, children before their parents. */
  const descendantsOf = (pid: number): readonly number[] =>
    (spawnSync('ps', ['-o', 'pid=', '--ppid', String(pid)], { encoding: 'utf8' }).stdout.match(/\d+/g) ?? []).flatMap(
      (child) => [...descendantsOf(Number(child)), Number(child)],
    );

  for (const order of ['first', 'last'] as const) {
    it(`does not forward a SIGTERM that was sent to every process, with redlock ${order}`, async () => {
      const { child, ended } = serve();
      await work.begun();
      const pid = child.pid ?? 0;
      const others = descendantsOf(pid);
      const all = order === 'first' ? [pid, ...others] : [...others, pid];
      spawnSync('kill', ['-TERM', ...all.map(String)], { stdio: 'ignore' });
      expect((await ended).code).to.equal(3);
      expect(work.logged()).to.eql(['begin', 'TERM']);
    });
  }

  it('does not forward a SIGTERM that was sent to every process just as the job started', async () => {
    // The command broadcasts the signal at once. It waits twice, so that a duplicate has time to arrive and be recorded.
    const stop = 'read -r pids < /proc/$PPID/task/$PPID/children; kill -TERM $PPID $pids';
    const script = `trap "echo TERM >> log" TERM; ${stop}; sleep 1 & wait; wait; exit 3`;
    const { ended } = shell(`exec "$@" run job -- sh -c '${script}'`);
    expect([(await ended).code, work.logged()]).to.eql([3, ['TERM']]);
  });

  it('forwards a SIGTERM that was sent only to processes named redlock', async () => {
    const { child, ended } = serve();
    await work.begun();
    const lines = spawnSync('ps', ['-A', '-o', 'pid=,ppid=,args='], { encoding: 'utf8' }).stdout.split('\n');
    const ours = lines.filter((line) => line.trim().split(/\s+/).slice(0, 2).includes(String(child.pid)));
    const named = ours.filter((line) => line.includes(REDLOCK[1] ?? ''));
    for (const line of named) process.kill(parseInt(line, 10), 'SIGTERM');
    await ended;
    expect([ours.length, named.length, work.logged()]).to.eql([3, 1, ['begin', 'TERM']]);
  });

  it('forwards one SIGTERM when timeout signals both redlock and its process group', async () => {
    const { child, ended } = serve('setsid');
    await work.begun();
    child.kill('SIGTERM');
    process.kill(-(child.pid ?? 0), 'SIGTERM');
    await ended;
    expect(work.logged()).to.eql(['begin', 'TERM']);
  });

  for (const [when, preload] of [
    ['', ''],
    [' right after its start', SLOW_START],
  ] as const) {
    it(`lets timeout terminate a stopped command${when}`, async () => {
      writeFileSync(join(work.path, 'preload.cjs'), preload);
      const command = 'sh -c "(kill -STOP \\$\\$; echo begin >> log); exec sleep 600"';
      const { child, ended } = shell(`exec "$1" --require ./preload.cjs "$2" run job -- ${command}`);
      await work.begun();
      // As `timeout` and systemd do.
      child.kill('SIGTERM');
      child.kill('SIGCONT');
      writeFileSync(join(work.path, 'signalled'), '');
      expect((await ended).code).to.equal(143);
    });
  }

  it('forwards SIGWINCH', async () => {
    const { child, ended } = shell('exec "$@" run job -- ./work');
    await work.begun();
    child.kill('SIGWINCH');
    await until(() => work.logged().includes('WINCH'), 'the command has received SIGWINCH', PATIENT_MS);
    await ended;
  });

  it('terminates redlock with the signal that terminated the command', async () => {
    const { child } = shell('exec "$@" run job -- sh -c "echo begin >> log; exec sleep 600"');
    await work.begun();
    child.kill('SIGINT');
    expect(await once(child, 'exit')).to.eql([null, 'SIGINT']);
  });

  it('lets Ctrl+C break out of a shell loop', async () => {
    // Only the first iteration waits for the signal, so a loop that wrongly continues fails the spec instead of hanging.
    const job = 'echo begin >> log; [ -e next ] || { touch next; exec sleep 600; }';
    const loop = `for i in 1 2 3; do "$@" run job -- sh -c "${job}"; done; echo after >> log`;
    const { child, ended } = start([work.path, ...REDLOCK], undefined, [
      ...['setsid', 'bash', '-c', `cd "$0" && ${loop}`],
    ]);
    await work.begun();
    process.kill(-(child.pid ?? 0), 'SIGINT');
    const { code } = await ended;
    expect(work.logged()).to.eql(['begin']);
    expect(code).to.equal(130);
  });

  for (const [where, script, ...before] of [
    ['before redlock', 'exec nohup "$@" run job -- ./work', 'env', '_=/usr/bin/nohup'],
    ['before the command', 'exec "$@" run job -- nohup ./work'],
  ] as const) {
    it(`does not let SIGHUP terminate the job, with nohup ${where}`, async () => {
      const { child, ended } = shell(script, ...before);
      await work.begun();
      child.kill('SIGHUP');
      child.kill('SIGTERM');
      await ended;
      expect(work.logged()).to.eql(['begin', 'TERM']);
    });
  }
});

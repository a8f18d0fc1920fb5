import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { until } from '../../support/until';
import { useMasters } from '../lock/locks';
import { REDLOCK, urisOf, useCommand } from './command';
import { useWork } from './work';

/** A server notes each SIGTERM. A shell may take two for one. After the first, it waits for another one for a moment. */
const SERVER = `
  const note = (word) => fs.appendFileSync('log', word + '\\n');
  process.on('SIGTERM', () => note('TERM')).once('SIGTERM', () => setTimeout(() => process.exit(3), 1_000));
  setInterval(() => {}, 1_000);
  note('begin');`;

/** As on a busy machine, where the command runs for a while before the process that has started it goes on. */
const SLOW_START = `
  const [fs, processes] = [require('fs'), require('child_process')];
  const { spawn } = processes;
  processes.spawn = (file, args, options) => {
    const child = spawn(file, args, options);
    const isCommand = args.join().includes('echo begin');
    while (isCommand && !fs.existsSync('signalled')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    return child;
  };`;

describe('The command redlock treats signals as people expect', function () {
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

  /** The processes below one, the youngest first. */
  const below = (pid: number): readonly number[] =>
    (spawnSync('ps', ['-o', 'pid=', '--ppid', String(pid)], { encoding: 'utf8' }).stdout.match(/\d+/g) ?? []).flatMap(
      (child) => [...below(Number(child)), Number(child)],
    );

  for (const order of ['first', 'last'] as const) {
    it(`and passes on no SIGTERM that each process of a service got, as the ${order} one`, async () => {
      const { child, ended } = serve();
      await work.begun();
      const pid = child.pid ?? 0;
      const others = below(pid);
      const all = order === 'first' ? [pid, ...others] : [...others, pid];
      spawnSync('kill', ['-TERM', ...all.map(String)], { stdio: 'ignore' });
      expect((await ended).code).to.equal(3);
      expect(work.noted()).to.eql(['begin', 'TERM']);
    });
  }

  it('and passes on no SIGTERM that each process got at the start of the command', async () => {
    // The first thing that the command does. The end of the first wait is the signal, and a second one ends the second.
    const stop = 'read -r pids < /proc/$PPID/task/$PPID/children; kill -TERM $PPID $pids';
    const script = `trap "echo TERM >> log" TERM; ${stop}; sleep 1 & wait; wait; exit 3`;
    const { ended } = shell(`exec "$@" run job -- sh -c '${script}'`);
    expect([(await ended).code, work.noted()]).to.eql([3, ['TERM']]);
  });

  it('and passes on a SIGTERM that only processes with its name got', async () => {
    const { child, ended } = serve();
    await work.begun();
    const lines = spawnSync('ps', ['-A', '-o', 'pid=,ppid=,args='], { encoding: 'utf8' }).stdout.split('\n');
    const ours = lines.filter((line) => line.trim().split(/\s+/).slice(0, 2).includes(String(child.pid)));
    const named = ours.filter((line) => line.includes(REDLOCK[1] ?? ''));
    for (const line of named) process.kill(parseInt(line, 10), 'SIGTERM');
    await ended;
    expect([ours.length, named.length, work.noted()]).to.eql([3, 1, ['begin', 'TERM']]);
  });

  it('and passes on one SIGTERM of timeout, which also signals its group', async () => {
    const { child, ended } = serve('setsid');
    await work.begun();
    child.kill('SIGTERM');
    process.kill(-(child.pid ?? 0), 'SIGTERM');
    await ended;
    expect(work.noted()).to.eql(['begin', 'TERM']);
  });

  for (const [when, preload] of [
    ['', ''],
    [' right after its start', SLOW_START],
  ] as const) {
    it(`and ends a stopped command with timeout${when}`, async () => {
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

  it('and passes on that the size of the terminal has changed', async () => {
    const { child, ended } = shell('exec "$@" run job -- ./work');
    await work.begun();
    child.kill('SIGWINCH');
    await until(() => work.noted().includes('WINCH'), 'the command knows it');
    await ended;
  });

  it('and dies of the signal that has ended the command', async () => {
    const { child } = shell('exec "$@" run job -- sh -c "echo begin >> log; exec sleep 600"');
    await work.begun();
    child.kill('SIGINT');
    expect(await once(child, 'exit')).to.eql([null, 'SIGINT']);
  });

  it('and a shell loop ends with Ctrl+C', async () => {
    // Only the first command waits for the signal. So a loop that goes on comes to its end.
    const job = 'echo begin >> log; [ -e next ] || { touch next; exec sleep 600; }';
    const loop = `for i in 1 2 3; do "$@" run job -- sh -c "${job}"; done; echo after >> log`;
    const { child, ended } = start([work.path, ...REDLOCK], undefined, [
      ...['setsid', 'bash', '-c', `cd "$0" && ${loop}`],
    ]);
    await work.begun();
    process.kill(-(child.pid ?? 0), 'SIGINT');
    const { code } = await ended;
    expect(work.noted()).to.eql(['begin']);
    expect(code).to.equal(130);
  });

  for (const [where, script, ...before] of [
    ['before it', 'exec nohup "$@" run job -- ./work', 'env', '_=/usr/bin/nohup'],
    ['before the command', 'exec "$@" run job -- nohup ./work'],
  ] as const) {
    it(`and ends no command for SIGHUP with nohup ${where}`, async () => {
      const { child, ended } = shell(script, ...before);
      await work.begun();
      child.kill('SIGHUP');
      child.kill('SIGTERM');
      await ended;
      expect(work.noted()).to.eql(['begin', 'TERM']);
    });
  }
});

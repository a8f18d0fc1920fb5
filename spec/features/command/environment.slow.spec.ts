import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { PATIENT_MS, until } from '../../support/until';
import { useMasters } from '../../support/locks';
import { REDLOCK, urisOf, useCommand } from '../../support/command';
import { useWork } from './work';
import { untilWatched } from './watched';

describe('The redlock command, in an unusual environment,', function () {
  this.timeout(300_000);
  const masters = useMasters(3);
  const work = useWork();
  const start = useCommand(() => urisOf(masters));
  const shell = (script: string, ...before: readonly string[]): ReturnType<typeof start> =>
    start([work.path, ...REDLOCK], undefined, [...before, 'sh', '-c', `cd "$0" && ${script}`]);
  /** Whether every worker is stopped. */
  const isStopped = (): boolean =>
    readFileSync(join(work.path, 'pids'), 'utf8')
      .trim()
      .split('\n')
      .every((pid) => spawnSync('ps', ['-o', 'state=', '-p', pid], { encoding: 'utf8' }).stdout.startsWith('T'));

  for (const [args, output] of [
    ['run job -- echo done', 'done\n'],
    ['list no-such-key', 'KEY  OWNER  SINCE  REMAINING  MASTERS  WAITERS\n'],
  ] as const) {
    it(`exits even if NODE_OPTIONS loads code with a timer: ${args}`, async () => {
      writeFileSync(join(work.path, 'agent.cjs'), 'setInterval(() => {}, 1_000);');
      const { ended } = shell(`NODE_OPTIONS="--require ./agent.cjs" exec "$@" ${args}`);
      expect(await ended).to.eql({ code: 0, output, errors: '' });
    });
  }

  it('survives SIGHUP if nohup started the shell that executed redlock', async () => {
    const command =
      'trap "echo USR1 >> log" USR1; echo begin >> log; until [ -e go ]; do sleep 0.05; done; echo end >> log';
    const { child, ended } = shell(`exec nohup bash -c 'exec "$@" run job -- sh -c "$0"' '${command}' "$@"`, 'setsid');
    await work.begun();
    process.kill(-(child.pid ?? 0), 'SIGHUP');
    // Once the command has this second signal, a forwarded SIGHUP would have arrived too.
    child.kill('SIGUSR1');
    await until(() => work.logged().includes('USR1'), 'the command has received the signal', PATIENT_MS);
    work.finish();
    expect((await ended).code).to.equal(0);
    expect(work.logged()).to.eql(['begin', 'USR1', 'end']);
  });

  it('forwards SIGHUP to a server that handles it', async () => {
    writeFileSync(join(work.path, 'stubborn'), '');
    const { child, ended } = shell('exec "$@" run job -- ./work');
    await work.begun();
    child.kill('SIGHUP');
    await until(() => work.logged().includes('HUP'), 'the command has received the signal', PATIENT_MS);
    work.finish();
    expect((await ended).code).to.equal(0);
  });

  it('stops the job while redlock is stopped, so that it cannot run alongside the next holder', async () => {
    const { child, ended } = shell('exec "$@" run job --ttl 3000ms -- sh -c "setsid ./work & ./work"');
    await work.begun(2);
    await untilWatched(child);
    child.kill('SIGSTOP');
    await until(isStopped, 'the workers are stopped', PATIENT_MS);
    expect((await start(['run', 'job', '--', 'echo', 'next']).ended).output).to.equal('next\n');
    expect(isStopped()).to.equal(true);
    child.kill('SIGCONT');
    expect((await ended).code).to.equal(74);
    expect(work.isWorking()).to.equal(false);
  });

  it('continues the job after a short stop', async () => {
    const { child, ended } = shell('exec "$@" run job --ttl 6000000ms -- sh -c "setsid ./work & ./work"');
    await work.begun(2);
    await untilWatched(child);
    child.kill('SIGSTOP');
    await until(isStopped, 'the workers are stopped', PATIENT_MS);
    child.kill('SIGCONT');
    work.finish();
    expect((await ended).code).to.equal(0);
    expect([...work.logged()].sort()).to.eql(['begin', 'begin', 'end', 'end']);
  });

  it('names the background processes that keep the lock after the command has exited', async () => {
    const { child, ended } = shell('exec "$@" run job -- sh -c "./work > /dev/null 2>&1 &"');
    let printed = '';
    child.stderr?.on('data', (text: string) => (printed += text));
    await until(() => printed.endsWith('\n'), 'a message is printed', PATIENT_MS);
    expect(printed).to.match(/^redlock: .* the lock "job" is still held for work \(\d+\).* --close .*\n$/);
    work.finish();
    expect((await ended).code).to.equal(0);
  });
});

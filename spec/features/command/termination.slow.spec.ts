import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { PATIENT_MS, until } from '../../support/until';
import { addressesOf, useLocks, useMasters } from '../../support/locks';
import { REDLOCK, urisOf, useCommand } from '../../support/command';
import { useWork } from './work';

/** Starts four workers: in a new session, in a new process group, under another lock, and in the script's own group. */
const EVERYWHERE = `setsid ./work & timeout 600 ./work & ${REDLOCK.join(' ')} run inner -- ./work & ./work; true`;

describe('The redlock command terminates every process of the job', function () {
  this.timeout(300_000);
  const masters = useMasters(3);
  const locks = useLocks(Infinity);
  const work = useWork();
  const start = useCommand(() => urisOf(masters));
  // A longer node_timeout would cause a warning about the TTL of 6 s, which would take up room in a pipe.
  const startQuietly = useCommand(() => urisOf(masters), { node_timeout: 3_000 });
  const run = (before: string, ...args: readonly string[]): ReturnType<typeof start> =>
    start([work.path, ...REDLOCK, 'run', 'job', ...args], undefined, ['sh', '-c', `cd "$0" && ${before} exec "$@"`]);
  const timesReceived = (name: string): number => work.logged().filter((word) => word === name).length;

  for (const ignoresSignals of [false, true]) {
    it(`before the lock expires in an outage${ignoresSignals ? ', including those that ignore SIGTERM' : ''}`, async () => {
      if (ignoresSignals) writeFileSync(join(work.path, 'stubborn'), '');
      const { exited, ended } = run('', '--ttl', '3000ms', '--', 'sh', '-c', EVERYWHERE);
      await work.begun(4);
      await Promise.all(masters.map((master) => master.kill()));
      expect(await exited).to.equal(74);
      expect(work.isWorking(), 'a worker is running without the lock').to.equal(false);
      // The inner command may write its messages later.
      expect((await ended).errors).to.match(/^redlock: The lock "job" was lost/m);
      // `timeout` forwards the signal, so its worker may receive it twice.
      expect(timesReceived('TERM')).to.be.at.least(4);
      await Promise.all(masters.map((master) => master.restartEmpty()));
    });
  }

  it('when the lock is released by force', async () => {
    const { exited } = run('', '--ttl', '3000ms', '--', 'sh', '-c', EVERYWHERE);
    await work.begun(4);
    const lock = await locks.open({ connections: addressesOf(masters) });
    await lock.forceRelease('job');
    expect(await exited).to.equal(74);
    expect(work.isWorking(), 'a worker is running without the lock').to.equal(false);
  });

  it('when redlock itself is killed', async () => {
    writeFileSync(join(work.path, 'stubborn'), '');
    const { child, ended } = run('', '--ttl', '15000ms', '--', 'sh', '-c', EVERYWHERE);
    await work.begun(4);
    child.kill('SIGKILL');
    await until(() => !work.isWorking(), 'the workers have exited', PATIENT_MS);
    const lock = await locks.open({ connections: addressesOf(masters) });
    expect((await lock.inspect('job')).isHeld, 'the lock outlasted the workers').to.equal(true);
    // The shells may print `Terminated` before or after the message.
    expect((await ended).errors).to.match(/^redlock: .* redlock was killed .* "job"$/m);
  });

  it('before the lock expires when redlock is killed, even if a busy host slows down each poll of the watchdog', async () => {
    writeFileSync(join(work.path, 'stubborn'), '');
    // The watchdog polls once a second. Eight of these slow polls would outlast the default TTL.
    // Like a minimal `sleep`, this one rejects fractions, except for that of the worker.
    const slowSleep = [
      '#!/bin/sh',
      'case $1 in 1) : > "$0.polled"; set -- 4 ;; [1-9]*.*) exit 1 ;; esac',
      'PATH=${PATH#*:} exec sleep "$1"',
    ].join('\n');
    writeFileSync(join(work.path, 'sleep'), slowSleep, { mode: 0o755 });
    const { child, ended } = run('export PATH="$0:$PATH" &&', '--', './work');
    await work.begun();
    // The job starts before the watchdog is told its PID. If redlock were killed in between, nothing would end the job.
    await until(() => existsSync(join(work.path, 'sleep.polled')), 'the watchdog is watching the job', PATIENT_MS);
    const killedMs = performance.now();
    child.kill('SIGKILL');
    await until(() => !work.isWorking(), 'the worker has exited', PATIENT_MS);

    expect(performance.now() - killedMs, 'the grace period').to.be.at.least(7_500);
    const lock = await locks.open({ connections: addressesOf(masters) });
    expect((await lock.inspect('job')).isHeld, 'the lock outlasted the worker').to.equal(true);
    await ended;
  });

  it('after SIGTERM, and then releases the lock', async () => {
    const { child, exited } = run('', '--ttl', '6000000ms', '--', 'sh', '-c', EVERYWHERE);
    await work.begun(4);
    child.kill('SIGTERM');
    expect(await exited).to.equal(143);
    expect(work.isWorking(), 'a worker is running without the lock').to.equal(false);
    const lock = await locks.open({ connections: addressesOf(masters) });
    expect((await lock.inspect('job')).isHeld).to.equal(false);
  });

  it('after SIGTERM, even if a script traps it and waits for a worker in another process group', async () => {
    const script = 'trap "echo trap >> log" TERM; timeout 600 ./work; echo after >> log';
    const { child, ended } = run('', '--ttl', '3000ms', '--', 'sh', '-c', script);
    await work.begun();
    child.kill('SIGTERM');
    expect((await ended).code).to.equal(0);
    expect(work.logged().filter((word) => word !== 'TERM')).to.eql(['begin', 'trap', 'after']);
    expect(timesReceived('TERM')).to.be.at.least(1);
  });

  it('and keeps renewing the lock while stderr is blocked', async () => {
    const script = 'head -c 65536 /dev/zero; ./work';
    const command = [work.path, ...REDLOCK, 'run', 'job', '--ttl', '6000ms', '--', 'sh', '-c', script];
    const reader = '{ until [ -e read ]; do sleep 0.1; done; cat > /dev/null; }';
    const { ended } = startQuietly(command, undefined, [
      'sh',
      '-c',
      `cd "$0" && { "$@"; echo $? > code; } 2>&1 | ${reader}`,
    ]);
    // The pipe is full by now.
    await work.begun();
    const lock = await locks.open({ connections: addressesOf(masters) });
    // The loss of a master makes redlock log a warning.
    await masters[2]?.kill();
    let [renewals, lastMs] = [0, Infinity];
    await until(
      async () => {
        const remainingMs = (await lock.inspect('job')).holders[0]?.remainingMs ?? 0;
        if (remainingMs > lastMs) renewals += 1;
        lastMs = remainingMs;
        return renewals === 3;
      },
      'three renewals',
      PATIENT_MS,
    );
    work.finish();
    await until(() => existsSync(join(work.path, 'code')), 'redlock has exited', PATIENT_MS);
    writeFileSync(join(work.path, 'read'), '');
    expect([(await ended).code, readFileSync(join(work.path, 'code'), 'utf8')]).to.eql([0, '0\n']);
  });
});

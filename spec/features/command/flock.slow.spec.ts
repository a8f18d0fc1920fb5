import { spawnSync } from 'node:child_process';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { PATIENT_MS, until } from '../../support/until';
import { addressesOf, useLocks, useMasters } from '../../support/locks';
import { REDLOCK, urisOf, useCommand } from '../../support/command';
import { useWork } from './work';

const isInstalled = (program: string): boolean => spawnSync('which', [program]).status === 0;

/** Typical scripts, each with its number of workers. A script is left out if the program it needs is not installed. */
const SCRIPTS: readonly (readonly [script: string, workers: number, program?: string])[] = [
  ['./work', 1],
  ['exec ./work', 1],
  ['./work | cat', 1],
  ['(cd . && ./work)', 1],
  ['out=$(./work)', 1],
  ['./work & wait', 1],
  ['./work &', 1],
  ['(./work > /dev/null 2>&1 < /dev/null &)', 1],
  ['./work & ./work & ./work', 3],
  ['trap "echo trap >> log" EXIT; ./work', 1],
  ['exec 4> file 9>&1; ./work >&4 &', 1],
  ['nohup ./work > /dev/null 2>&1 &', 1],
  ['nice ./work', 1],
  ['env -i ./work &', 1],
  ['printf "1 2 3" | xargs -n 1 -P 3 ./work', 3],
  ['find work -exec ./{} \\;', 1],
  ['printf "a:\\n\\t./work\\nb:\\n\\t./work\\n" > Makefile; make -s -j 2 a b', 2, 'make'],
  ['timeout 600 ./work', 1, 'timeout'],
  ['timeout 600 ./work &', 1, 'timeout'],
  ['setsid ./work &', 1, 'setsid'],
  ['setsid -f ./work', 1, 'setsid'],
  ['bash -c "./work & disown; exec true"', 1, 'bash'],
  ['bash -c "cat <(./work)"', 1, 'bash'],
  ['bash -ic "./work &" 2> /dev/null', 1, 'bash'],
  ['flock other-$$ ./work &', 1, 'flock'],
  ['su -s /bin/sh nobody -c "./work &"', 1, process.getuid?.() === 0 ? 'su' : 'not root'],
];

const ESCAPING_FLOCK: readonly (readonly [script: string, program?: string])[] = [
  ['exec 3> file; ./work &'],
  [`node -e "child_process.spawn('./work', { detached: true, stdio: 'ignore' }).unref()"`],
  [`python3 -c "import subprocess; subprocess.Popen(['./work'])"`, 'python3'],
];

describe('The redlock command holds the lock for as long as flock does', function () {
  this.timeout(300_000);
  const masters = useMasters(3);
  const locks = useLocks(Infinity);
  const work = useWork();
  const start = useCommand(() => urisOf(masters));

  for (const [script, workers, program = 'sh'] of SCRIPTS.filter(([, , needed = 'sh']) => isInstalled(needed))) {
    it(`with ${script}`, async () => {
      // `su` switches to a user who could not otherwise write to the folder.
      if (program === 'su') for (const name of ['.', 'log', 'pids']) chmodSync(join(work.path, name), 0o777);
      const lock = await locks.open({ connections: addressesOf(masters) });
      const isHeld = async (): Promise<boolean> => (await lock.inspect('job')).isHeld;
      const programs = isInstalled('flock')
        ? [
            ['flock', 'file.lock'],
            [...REDLOCK, 'run', 'job', '--'],
          ]
        : [];
      const running = (programs.length > 0 ? programs : [[...REDLOCK, 'run', 'job', '--']]).map((before) =>
        start([work.path, ...before, 'sh', '-c', script], undefined, ['sh', '-c', 'cd "$0" && exec "$@"']),
      );
      const isLocked = (): boolean => spawnSync('flock', ['-n', join(work.path, 'file.lock'), 'true']).status !== 0;
      await work.begun(workers * running.length);
      // The script may have exited by now, but its workers are still running.
      expect(await isHeld(), 'redlock, while the workers run').to.equal(true);
      if (programs.length > 0) expect(isLocked(), 'flock, while the workers run').to.equal(true);

      work.finish();
      const codes = await Promise.all(running.map(async ({ ended }) => (await ended).code));
      expect(new Set(codes).size, `the exit codes ${codes.join()}`).to.equal(1);
      expect(await isHeld(), 'redlock, afterwards').to.equal(false);
      if (programs.length > 0) await until(() => !isLocked(), 'flock is free', PATIENT_MS);
      expect(work.logged().filter((word) => word === 'end')).to.have.lengthOf(workers * running.length);
    });
  }

  // These scripts close or overwrite the descriptor that flock relies on.
  for (const [script, program = 'sh'] of ESCAPING_FLOCK.filter(([, needed = 'sh']) => isInstalled(needed))) {
    it(`and longer with ${script}`, async () => {
      const command = [work.path, ...REDLOCK, 'run', 'job', '--', 'sh', '-c', script];
      const { ended } = start(command, undefined, ['sh', '-c', 'cd "$0" && exec "$@"']);
      await work.begun();
      const lock = await locks.open({ connections: addressesOf(masters) });
      expect((await lock.inspect('job')).isHeld, program).to.equal(true);
      work.finish();
      expect((await ended).code).to.equal(0);
      expect((await lock.inspect('job')).isHeld).to.equal(false);
    });
  }

  it('except with --close, which releases the lock when the command itself exits', async () => {
    const command = [work.path, ...REDLOCK, 'run', 'job', '--close', '--', 'sh', '-c', './work > /dev/null 2>&1 &'];
    const { ended } = start(command, undefined, ['sh', '-c', 'cd "$0" && exec "$@"']);
    expect((await ended).code).to.equal(0);
    await work.begun();
    const lock = await locks.open({ connections: addressesOf(masters) });
    expect([(await lock.inspect('job')).isHeld, work.isWorking()]).to.eql([false, true]);
    writeFileSync(join(work.path, 'go'), '');
  });
});

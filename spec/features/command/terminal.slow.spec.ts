import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { PATIENT_MS, until } from '../../support/until';
import { useMasters } from '../../support/locks';
import { REDLOCK, urisOf, useCommand } from '../../support/command';
import { untilWatched } from './watched';
import { useWork } from './work';

const redlock = REDLOCK.join(' ');
const UNTIL_GO = 'until [ -e go ] || [ ! -e work ]; do sleep 0.05; done';

describe('At a terminal, the redlock command', function () {
  this.timeout(300_000);
  const masters = useMasters(3);
  const work = useWork();
  const start = useCommand(() => urisOf(masters));
  /** Runs a script in a pseudo-terminal. The text is typed there once the file `type` exists. */
  const inTerminal = (script: string, text = ''): ReturnType<typeof start> => {
    const wait = (file: string): string => `until [ -e ${file} ] || [ ! -e work ]; do sleep 0.05; done`;
    const typing = `${wait('type')}; printf '${text}'; ${wait('over')}`;
    const shell = `cd "$0" && (${typing}) | { script -qec "$1" /dev/null; touch over; }`;
    return start([work.path, script], undefined, ['sh', '-c', shell]);
  };
  const redlockPid = (): number => Number(readFileSync(join(work.path, 'own'), 'utf8'));
  const type = (): void => writeFileSync(join(work.path, 'type'), '');

  it('lets the job read input, even under two nested locks', async () => {
    const { ended } = inTerminal(
      `${redlock} run a -- ${redlock} run b -- sh -c 'read -r line; echo $line >> log'`,
      'begin\\n',
    );
    type();
    await ended;
    expect(work.logged()).to.eql(['begin']);
  });

  it('lets the job prompt for a password', async () => {
    const { ended } = inTerminal(
      `${redlock} run job -- sh -c 'read -r line < /dev/tty; echo $line >> log' < /dev/null`,
      'begin\\n',
    );
    type();
    await ended;
    expect(work.logged()).to.eql(['begin']);
  });

  it('keeps the terminal settings that the job has changed', async () => {
    const { ended } = inTerminal(`${redlock} run job -- stty -echo; stty -a`);
    type();
    expect((await ended).output).to.include(' -echo ');
  });

  it('is suspended by Ctrl+Z and resumed by fg', async () => {
    const { ended } = inTerminal(
      `bash --norc -ic '${redlock} run job -- ./work; echo stopped >> log; fg; echo $? >> log'`,
      '\\032',
    );
    await work.begun();
    type();
    await until(() => work.logged().includes('stopped'), 'the shell has regained control', PATIENT_MS);
    work.finish();
    await ended;
    expect(work.logged()).to.eql(['begin', 'stopped', 'end', '0']);
  });

  it('delivers a single SIGINT to the job on Ctrl+C', async () => {
    writeFileSync(join(work.path, 'stubborn'), '');
    // The terminal's shell receives SIGINT too, and dash would exit without the trap.
    const { ended } = inTerminal(`trap : INT; ${redlock} run job -- ./work; echo $? >> log`, '\\003');
    await work.begun();
    type();
    await until(() => work.logged().includes('INT'), 'the command has received the signal', PATIENT_MS);
    work.finish();
    await ended;
    expect(work.logged()).to.eql(['begin', 'INT', 'end', '0']);
  });

  /** Workers that close their inherited descriptors, as Python's `subprocess` and `ssh` do. */
  const WITHOUT_FILES = {
    'runs in the background': `bash -c './work 50>&- 51>&- &'`,
    'clears its environment': `bash -c 'env -i ./work 50>&- 51>&- & wait'`,
  };

  for (const [how, command] of Object.entries(WITHOUT_FILES))
    for (const signal of ['TERM', 'KILL']) {
      it(`terminates a worker that closes its files and ${how}, on SIG${signal}`, async () => {
        const { ended } = inTerminal(`${redlock} run job -- ${command} < /dev/tty & echo $! > own; ${UNTIL_GO}`);
        await work.begun();
        await until(() => redlockPid() > 0, 'the PID of redlock is known', PATIENT_MS);
        await untilWatched({ pid: redlockPid() });
        process.kill(redlockPid(), `SIG${signal}`);
        await until(() => !work.isWorking(), 'the workers have exited', PATIENT_MS);
        expect(work.logged()).to.eql(['begin', 'TERM']);
        work.finish();
        type();
        await ended;
      });
    }

  it('terminates a worker in another process group when the group of redlock is killed', async () => {
    const job = `${redlock} run job -- sh -c "timeout 600 ./work; true"`;
    const { ended } = inTerminal(`bash --norc -ic '${job} & echo $! > own; ${UNTIL_GO}'`);
    await work.begun();
    await until(() => redlockPid() > 0, 'the PID of redlock is known', PATIENT_MS);
    await untilWatched({ pid: redlockPid() });
    process.kill(-redlockPid(), 'SIGKILL');
    await until(() => !work.isWorking(), 'the workers have exited', PATIENT_MS);
    expect(work.logged()).to.include('TERM');
    work.finish();
    type();
    await ended;
  });

  it('terminates the job when the terminal is closed', async () => {
    const close = 'until [ -e type ] || [ ! -e work ]; do sleep 0.05; done; kill -KILL $!';
    const shell = `cd "$0" && { script -qec "$1" /dev/null < /dev/null > /dev/null 2>&1 & ${close}; }`;
    start([work.path, `${redlock} run job -- ./work`], undefined, ['sh', '-c', shell]);
    await work.begun();
    type();
    await until(() => !work.isWorking(), 'the workers have exited', PATIENT_MS);
    expect(work.logged()).to.eql(['begin', 'HUP']);
  });
});

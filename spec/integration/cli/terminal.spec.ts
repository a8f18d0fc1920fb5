import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { until } from '../../support/until';
import { useMasters } from '../lock/locks';
import { REDLOCK, urisOf, useCommand } from './command';
import { useWork } from './work';

const redlock = REDLOCK.join(' ');
const UNTIL_GO = 'until [ -e go ] || [ ! -e work ]; do sleep 0.05; done';

describe('The command redlock leaves the terminal to its command', function () {
  this.timeout(300_000);
  const masters = useMasters(3);
  const work = useWork();
  const start = useCommand(() => urisOf(masters));
  /** Runs a script at a terminal. Somebody types a text there when there is a file `type`. */
  const at = (script: string, text = ''): ReturnType<typeof start> => {
    const wait = (file: string): string => `until [ -e ${file} ] || [ ! -e work ]; do sleep 0.05; done`;
    const typing = `${wait('type')}; printf '${text}'; ${wait('over')}`;
    const shell = `cd "$0" && (${typing}) | { script -qec "$1" /dev/null; touch over; }`;
    return start([work.path, script], undefined, ['sh', '-c', shell]);
  };
  const ownId = (): number => Number(readFileSync(join(work.path, 'own'), 'utf8'));
  const type = (): void => writeFileSync(join(work.path, 'type'), '');

  it('which can read it, also under another lock', async () => {
    const { ended } = at(`${redlock} run a -- ${redlock} run b -- sh -c 'read -r line; echo $line >> log'`, 'begin\\n');
    type();
    await ended;
    expect(work.noted()).to.eql(['begin']);
  });

  it('which can ask for a password', async () => {
    const { ended } = at(
      `${redlock} run job -- sh -c 'read -r line < /dev/tty; echo $line >> log' < /dev/null`,
      'begin\\n',
    );
    type();
    await ended;
    expect(work.noted()).to.eql(['begin']);
  });

  it('as the command has set it', async () => {
    const { ended } = at(`${redlock} run job -- stty -echo; stty -a`);
    type();
    expect((await ended).output).to.include(' -echo ');
  });

  it('and stops with Ctrl+Z, until fg', async () => {
    const { ended } = at(
      `bash --norc -ic '${redlock} run job -- ./work; echo stopped >> log; fg; echo $? >> log'`,
      '\\032',
    );
    await work.begun();
    type();
    await until(() => work.noted().includes('stopped'), 'the shell goes on');
    work.finish();
    await ended;
    expect(work.noted()).to.eql(['begin', 'stopped', 'end', '0']);
  });

  it('and gets one SIGINT of Ctrl+C', async () => {
    writeFileSync(join(work.path, 'stubborn'), '');
    // The shell of the terminal gets it as well, and dash would end of it.
    const { ended } = at(`trap : INT; ${redlock} run job -- ./work; echo $? >> log`, '\\003');
    await work.begun();
    type();
    await until(() => work.noted().includes('INT'), 'the command has got it');
    work.finish();
    await ended;
    expect(work.noted()).to.eql(['begin', 'INT', 'end', '0']);
  });

  /** As Python's `subprocess` and `ssh` do. */
  const WITHOUT_FILES = {
    'in the background': `bash -c './work 50>&- 51>&- &'`,
    'and has another environment': `bash -c 'env -i ./work 50>&- 51>&- & wait'`,
  };

  for (const [how, command] of Object.entries(WITHOUT_FILES))
    for (const signal of ['TERM', 'KILL']) {
      it(`and knows work that has closed its files ${how}, so that SIG${signal} ends it`, async () => {
        const { ended } = at(`${redlock} run job -- ${command} < /dev/tty & echo $! > own; ${UNTIL_GO}`);
        await work.begun();
        await until(() => ownId() > 0, 'its id is known');
        process.kill(ownId(), `SIG${signal}`);
        await until(() => !work.isWorking(), 'the work has ended');
        expect(work.noted()).to.eql(['begin', 'TERM']);
        work.finish();
        type();
        await ended;
      });
    }

  it('and ends work in another process group when the whole job is killed', async () => {
    const job = `${redlock} run job -- sh -c "timeout 600 ./work; true"`;
    const { ended } = at(`bash --norc -ic '${job} & echo $! > own; ${UNTIL_GO}'`);
    await work.begun();
    await until(() => ownId() > 0, 'its id is known');
    process.kill(-ownId(), 'SIGKILL');
    await until(() => !work.isWorking(), 'the work has ended');
    expect(work.noted()).to.include('TERM');
    work.finish();
    type();
    await ended;
  });

  it('and ends its command when the terminal is closed', async () => {
    const close = 'until [ -e type ] || [ ! -e work ]; do sleep 0.05; done; kill -KILL $!';
    const shell = `cd "$0" && { script -qec "$1" /dev/null < /dev/null > /dev/null 2>&1 & ${close}; }`;
    start([work.path, `${redlock} run job -- ./work`], undefined, ['sh', '-c', shell]);
    await work.begun();
    type();
    await until(() => !work.isWorking(), 'the work has ended');
    expect(work.noted()).to.eql(['begin', 'HUP']);
  });
});

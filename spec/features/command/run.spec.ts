import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { useMasters } from '../../support/locks';
import { removeFolder } from '../../support/removeFolder';
import { PATIENT_MS, until } from '../../support/until';
import { REDLOCK, urisOf, useCommand, type Ended } from '../../support/command';

const shell = (script: string): readonly string[] => ['--', 'sh', '-c', script];

describe('redlock run', function () {
  // Every command starts a Node process, which is slow on a busy machine.
  this.timeout(300_000);
  const masters = useMasters(3);
  const start = useCommand(() => urisOf(masters));
  const run = (...args: readonly string[]): Promise<Ended> => start(args).ended;
  let folder: string;

  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'redlock-run-'))));
  afterEach(() => removeFolder(folder));

  it('runs a command with a fencing token, and exits with the code of the command', async () => {
    const ended = await run('run', 'job', '--fencing', ...shell('echo "token $REDLOCK_FENCING_TOKEN"; exit 3'));
    expect(ended.code).to.equal(3);
    expect(ended.output).to.match(/^token \d+\n$/);
    expect(ended.errors).to.equal('');
  });

  it('gives a nested job its own fencing token, and not the one that it inherits', async () => {
    const args = ['run', 'job', '--fencing', ...shell('echo "$REDLOCK_FENCING_TOKEN"')];
    const { output } = await start(args, undefined, ['env', 'REDLOCK_FENCING_TOKEN=7', ...REDLOCK]).ended;

    expect(Number(output)).to.be.above(7);
  });

  it('refuses an argument that is not UTF-8, but only warns of such a variable', async () => {
    const runLine = (line: string): Promise<Ended> =>
      start(REDLOCK, undefined, ['sh', '-c', `u=$(printf "\\374"); ${line}`, 'sh']).ended;

    expect(await runLine('exec "$@" run job -- echo M${u}ller')).to.include({ code: 64, output: '' });
    const { code, output, errors } = await runLine('TOKEN=secret$u exec "$@" run job -- echo Möller');
    expect([code, output]).to.eql([0, 'Möller\n']);
    expect(errors)
      .to.match(/TOKEN.*UTF-8/)
      .and.not.include('secret');
  });

  it('runs commands with the same key one after the other', async () => {
    const log = join(folder, 'log');
    const work = shell(`echo begin >> ${log}; sleep 0.2; echo end >> ${log}`);
    const all = await Promise.all([1, 2, 3].map(() => run('run', 'job', ...work)));
    expect(all.map(({ code }) => code)).to.eql([0, 0, 0]);
    expect(readFileSync(log, 'utf8')).to.equal('begin\nend\n'.repeat(3));
  });

  it('does not run the command if the lock is still busy at the timeout', async () => {
    const marker = join(folder, 'held');
    const holder = start(['run', 'job', ...shell(`echo > ${marker}; exec sleep 300`)]);
    await until(() => existsSync(marker), 'the lock is held', PATIENT_MS);
    const { code, output, errors } = await run('run', 'job', '--timeout', '0', ...shell('echo never'));
    expect([code, output]).to.eql([75, '']);
    expect(errors).to.match(/^redlock: .*"job".* \S+\/\d+ .* \d+ ms.*\n$/);

    holder.child.kill('SIGTERM');
    expect((await holder.ended).code).to.equal(128 + 15);
    expect((await run('run', 'job', '--timeout', '0', ...shell('echo now'))).output).to.equal('now\n');
  });

  it('does not run the command again within the period of --once-per', async () => {
    const oncePer = ['run', 'job', '--once-per', '600000ms'];
    expect((await run(...oncePer, ...shell('true'))).code).to.equal(0);
    expect(await run(...oncePer, ...shell('echo never'))).to.include({ code: 75, output: '' });
  });

  it('grants the lock to the next process after the TTL if the holder was killed', async () => {
    const marker = join(folder, 'held');
    const holder = start([
      'run',
      'job',
      '--ttl',
      '2000ms',
      ...shell(`echo > ${marker}; exec sleep 10 >/dev/null 2>&1`),
    ]);
    await until(() => existsSync(marker), 'the lock is held', PATIENT_MS);
    holder.child.kill('SIGKILL');
    expect((await run('run', 'job', ...shell('echo next'))).output).to.equal('next\n');
  });
});

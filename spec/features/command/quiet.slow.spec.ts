import { expect } from 'chai';
import { freePort } from '../../support/freePort';
import { RedisServer } from '../../support/RedisServer';
import { REDLOCK, useCommand } from '../../support/command';

describe('The redlock command without a terminal', function () {
  this.timeout(300_000);
  let servers: readonly RedisServer[];
  const healthy = (): string => servers.map(({ uri }) => uri).join();
  const start = useCommand(healthy);
  const startInOutage = useCommand(healthy, { connect_timeout: 500 });
  const job = (key: string, ...flags: readonly string[]) => ['run', key, '--skip', ...flags, '--', 'true'];

  before(async () => {
    const args = ['--maxmemory-policy', 'volatile-lru', '--rename-command', 'CLIENT', ''];
    servers = await Promise.all([1, 2, 3].map(() => RedisServer.start({ args })));
  });
  after(() => Promise.all(servers.map((server) => server.stop())));

  it("gives advice about the servers' settings only in status, or with --verbose", async () => {
    for (const args of [job('advice'), ['run', 'advice', '--', 'true'], ['list'], ['inspect', 'advice']]) {
      expect((await start(args).ended).errors, args.join(' ')).to.equal('');
    }
    for (const args of [['status'], job('advice', '--verbose')]) {
      expect((await start(args).ended).errors, args.join(' '))
        .to.include('volatile-lru')
        .and.include('CLIENT');
    }
  });

  it('says that a run marker from a longer period suppresses the job, even with --skip', async () => {
    await start(job('digest', '--once-per', '12h')).ended;
    expect(await start(job('digest', '--once-per', '12h')).ended).to.deep.equal({ code: 0, output: '', errors: '' });

    const { code, errors } = await start(job('digest', '--once-per', '30m')).ended;
    expect(code).to.equal(0);
    expect(errors).to.match(/^redlock: The job "digest" .* 7\d\d minutes.*"digest redlock:once".*--force.*\n$/);
  });

  it('names the run marker with --verbose and in inspect', async () => {
    const errorsOf = async (...args: readonly string[]): Promise<string> => (await start(args).ended).errors;
    await start(job('backup', '--once-per', '12h')).ended;
    const { code, output, errors } = await start(job('backup', '--once-per', '12h', '--verbose')).ended;

    expect([code, output]).to.deep.equal([0, '']);
    expect(errors).to.match(/^redlock: Skipped: .*already run.*"backup redlock:once"[^-\n]*$/m);
    expect(await errorsOf('run', 'backup', '--once-per', '12h', '--', 'true')).to.match(/redlock:once".*--skip/);
    expect(await errorsOf('inspect', 'backup')).to.include('run marker "backup redlock:once"');
    expect(await errorsOf('inspect', 'backup', '--json'), 'a monitor under cron').to.equal('');
    await start(['release', 'backup redlock:once', '--force']).ended;
    expect(await errorsOf('inspect', 'backup')).to.equal('');
  });

  it('names the holder, and no run marker, while the job is running', async () => {
    const redlock = (words: string): string => `"$@" ${words} 2>&1`;
    const script = [redlock('run sync --skip --verbose -- echo twice'), redlock('inspect sync')].join(';');
    const { output } = await start(['run', 'sync', '--once-per', '12h', '--', 'sh', '-c', script, 'sh', ...REDLOCK])
      .ended;

    expect(output).to.match(/Skipped: .*"sync".* held by /);
    expect(output)
      .to.include('"sync" is held')
      .and.not.match(/^twice|redlock:once/m);
  });

  it('names the run markers of a job with --places in inspect only when none is left', async () => {
    const isNamedAfterRun = async (): Promise<boolean> => {
      await start(job('shards', '--places', '2', '--once-per', '12h')).ended;
      return (await start(['inspect', 'shards']).ended).errors.includes('"shards redlock:once"');
    };

    expect([await isNamedAfterRun(), await isNamedAfterRun()]).to.deep.equal([false, true]);
  });

  it('prints nothing if it skips the job while a master is down, and reports that master if it runs the job', async () => {
    await start(job('first use')).ended;
    await servers[2]?.kill();
    const args = job('nightly', '--once-per', '50s');

    const ran = await start(args).ended;
    expect(ran.code).to.equal(0);
    expect(ran.errors).to.include('ECONNREFUSED');
    expect(await start(args).ended).to.deep.equal({ code: 0, output: '', errors: '' });
  });

  it('prints the warnings that it held back if it fails', async () => {
    const { code, errors } = await startInOutage(job('failed'), `redis://127.0.0.1:${await freePort()}`).ended;

    expect(code).to.equal(69);
    expect(errors).to.match(/cannot vote[^]*could not be opened/);
  });
});

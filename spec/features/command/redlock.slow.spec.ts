import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { removeFolder } from '../../support/removeFolder';
import { PATIENT_MS, until } from '../../support/until';
import { addressesOf, useLocks, useMasters } from '../../support/locks';
import { REDLOCK, urisOf, useCommand, type Ended } from '../../support/command';

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

describe('The redlock command', function () {
  // Every command starts a Node process, which is slow on a busy machine.
  this.timeout(300_000);
  const masters = useMasters(3);
  const locks = useLocks(Infinity);
  const start = useCommand(() => uris());
  const startInOutage = useCommand(() => uris(), { connect_timeout: 500 });
  let folder: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'redlock-cli-'));
  });
  afterEach(() => {
    removeFolder(folder);
  });

  const uris = (): string => urisOf(masters);
  const run = (...args: readonly string[]): Promise<Ended> => start(args).ended;
  const shell = (script: string): readonly string[] => ['--', 'sh', '-c', script];

  it('prints the version of the package', async () => {
    const { version } = JSON.parse(readFileSync(join(__dirname, '../../../package.json'), 'utf8')) as {
      version: string;
    };
    expect(await run('--version')).to.include({ code: 0, output: `${version}\n` });
  });

  it('stops waiting for the lock on a signal, and runs nothing', async () => {
    const lock = await locks.open({ connections: addressesOf(masters) });
    await lock.acquireLock(null, 'job', 600_000);
    const { child, ended } = start(['run', 'job', ...shell('echo never')]);
    await until(async () => (await lock.inspect('job')).waiters.length === 1, 'the command is waiting', PATIENT_MS);
    child.kill('SIGINT');
    const { code, output } = await ended;
    expect([code, output]).to.eql([128 + 2, '']);
  });

  it('says with --verbose that it is waiting for a key that holds other data', async () => {
    await Promise.all(masters.map((master) => master.command('SET', 'job', 'cached page')));
    const { child, ended } = start(['run', 'job', '--verbose', ...shell('echo never')]);
    let errors = '';
    child.stderr?.on('data', (text: string) => (errors += text));
    await until(() => /waiting for the lock.*\n/.test(errors), 'the command says that it is waiting', PATIENT_MS);
    child.kill('SIGINT');

    expect(errors).to.include('waiting for the lock "job", held by another library, or by data that is not a lock\n');
    expect((await ended).output).to.equal('');
  });

  it('handles a signal while it is connecting, as process 1 of a container must', async () => {
    const silent = createServer();
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
    const { port } = silent.address() as AddressInfo;
    const { child, ended } = start(['run', 'job', ...shell('echo ran')], `redis://127.0.0.1:${port}`);
    const [socket] = (await once(silent, 'connection')) as [Socket];
    child.kill('SIGTERM');
    // The signal needs a handler, because the kernel would not deliver it to process 1 otherwise.
    expect(await ended).to.eql({ code: 143, output: '', errors: '' });
    socket.destroy();
    silent.close();
  });

  it('leaves a shared pipe in blocking mode, so that other writers lose nothing if the reader is slow', async () => {
    const [begun, go] = [join(folder, 'begun'), join(folder, 'go')];
    const wait = (file: string): string => `until [ -e ${file} ]; do sleep 0.05; done`;
    const holder = `${REDLOCK.join(' ')} run job -- sh -c 'touch ${begun}; ${wait(go)}; head -c 300000 /dev/zero'`;
    const waiter = `${REDLOCK.join(' ')} run job -- true`;
    // The pipe is full by the time of the first read.
    const command = `{ ${holder} & ${wait(begun)}; ${waiter}; wait; } | (${wait(go)}; sleep 0.5; wc -c)`;
    const { ended } = start([command], uris(), ['sh', '-c']);
    const lock = await locks.open({ connections: addressesOf(masters) });
    await until(async () => (await lock.inspect('job')).waiters.length > 0, 'the other command waits', PATIENT_MS);
    writeFileSync(go, '');
    const { output, errors } = await ended;
    expect([Number(output), errors]).to.eql([300_000, '']);
  });

  it('forwards signals that would terminate it, and ignores SIGTSTP', async () => {
    const marker = join(folder, 'ready');
    const traps = "trap 'echo quit' QUIT; trap 'exit 5' USR2";
    const { child, ended } = start(['run', 'job', ...shell(`${traps}; echo > ${marker}; while :; do sleep 0.1; done`)]);
    let output = '';
    child.stdout?.on('data', (text: string) => (output += text));
    await until(() => existsSync(marker), 'the command has started', PATIENT_MS);
    child.kill('SIGTSTP');
    child.kill('SIGQUIT');
    await until(() => output === 'quit\n', 'the command has received SIGQUIT', PATIENT_MS);
    child.kill('SIGUSR2');
    expect((await ended).code).to.equal(5);
  });

  it('terminates the workers of a killed script before it releases the lock', async () => {
    const [marker, log] = [join(folder, 'pid'), join(folder, 'log')];
    const worker = `trap "sleep 1; echo end >> ${log}; exit" TERM; echo > ${log}; while :; do sleep 0.1; done`;
    const { ended } = start(['run', 'job', ...shell(`echo $$ > ${marker}; sh -c '${worker}' >/dev/null 2>&1; true`)]);
    await until(() => existsSync(log), 'the worker has started', PATIENT_MS);
    const next = run('run', 'job', ...shell(`echo next >> ${log}`));
    process.kill(Number(readFileSync(marker, 'utf8')), 'SIGKILL');
    expect((await ended).code).to.equal(128 + 9);
    await next;
    expect(readFileSync(log, 'utf8')).to.equal('\nend\nnext\n');
  });

  it('forwards a second signal to the workers of a script that the first signal terminated', async () => {
    const [marker, ready] = [join(folder, 'pid'), join(folder, 'ready')];
    const worker = `trap "" TERM; trap "exit" INT; echo > ${ready}; while :; do sleep 0.1; done`;
    const work = shell(`echo $$ > ${marker}; sh -c '${worker}' >/dev/null 2>&1; true`);
    const { child, ended } = start(['run', 'job', '--ttl', '6000000ms', ...work]);
    await until(() => existsSync(ready), 'the worker has started', PATIENT_MS);
    child.kill('SIGTERM');
    await until(() => !isRunning(Number(readFileSync(marker, 'utf8'))), 'the script has exited', PATIENT_MS);
    child.kill('SIGINT');
    expect((await ended).code).to.equal(128 + 15);
  });

  it('releases the lock when only zombies of the job are left', async () => {
    const marker = join(folder, 'pid');
    // The parent leaves the command's process group and never reaps its child.
    const parent = `exec $(command -v setsid) sh -c "echo \\$\\$ > ${marker}; exec sleep 300"`;
    const work = shell(`(sleep 300 & ${parent}) >/dev/null 2>&1 & exec sleep 300`);
    const { child, ended } = start(['run', 'job', '--ttl', '6000000ms', ...work]);
    await until(() => existsSync(marker) && readFileSync(marker, 'utf8') !== '', 'the parent has left', PATIENT_MS);
    try {
      child.kill('SIGTERM');
      expect((await ended).code).to.equal(128 + 15);
    } finally {
      spawnSync('kill', ['-9', readFileSync(marker, 'utf8').trim()]);
    }
  });

  it('keeps running after the reader of stderr has closed the pipe', async () => {
    // With --verbose, a period this short causes a warning.
    const { child, ended } = start([
      'run',
      'job',
      '--once-per',
      '500ms',
      '--verbose',
      ...shell('sleep 0.5; echo done'),
    ]);
    child.stderr?.destroy();
    expect(await ended).to.include({ code: 0, output: 'done\n' });
  });

  for (const [options, warnings] of [
    ['--ttl 10m', 0],
    ['--once-per 10m', 0],
    ['--once-per 10m --verbose', 0],
    ['--once-per 500ms', 0],
    ['--once-per 20s --ttl 999ms', 1],
  ] as const) {
    it(`prints ${warnings} warnings about a TTL with ${options}`, async () => {
      const { errors } = await run('run', 'job', ...options.split(' '), '--', 'true');
      expect(errors.match(/^redlock: .*\bttl of /gim) ?? []).to.have.lengthOf(warnings);
    });
  }

  it('says when too few masters record the success of a job with --retry', async () => {
    const [marker, end] = [join(folder, 'ready'), join(folder, 'end')];
    const work = shell(`echo > ${marker}; while [ ! -e ${end} ]; do sleep 0.1; done`);
    const { ended } = start(['run', 'job', '--once-per', '600000ms', '--retry', '--ttl', '6s', ...work]);
    await until(() => existsSync(marker), 'the command has started', PATIENT_MS);
    await Promise.all(masters.slice(1).map((master) => master.kill()));
    writeFileSync(end, '');
    const { errors } = await ended;
    expect(errors).to.match(/^redlock: .*"job".* run marker/m);
    await Promise.all(masters.map((master) => master.restartEmpty()));
  });

  it('stops the command when the lock is lost', async () => {
    const marker = join(folder, 'pid');
    const { ended } = start(['run', 'job', '--ttl', '3000ms', ...shell(`echo $$ > ${marker}; exec sleep 300`)]);
    await until(() => existsSync(marker) && readFileSync(marker, 'utf8') !== '', 'the command has started', PATIENT_MS);
    await Promise.all(masters.map((master) => master.kill()));
    const { code, errors } = await ended;
    expect(code).to.equal(74);
    expect(() => process.kill(Number(readFileSync(marker, 'utf8')), 0)).to.throw('ESRCH');
    expect(errors).to.match(/redlock: The lock "job" was lost.*\n$/);
    await Promise.all(masters.map((master) => master.restartEmpty()));
  });

  for (const [args, code, message] of [
    [
      ['run', 'job', '--ttl', '5ms', '--', 'ls'],
      64,
      '--ttl must be at least 10ms, but is 5ms. For seconds, write --ttl 30s',
    ],
    [['run', 'job', '--', './no-such-command'], 127, 'the command ./no-such-command was not found'],
    [['run', 'job', '--', '/'], 126, 'the command / is not executable'],
  ] as const) {
    it(`prints an error for "redlock ${args.join(' ')}"`, async () => {
      const ended = await run(...args);
      expect([ended.code, ended.output, ended.errors]).to.eql([code, '', `redlock: ${message}\n`]);
    });
  }

  it('names the masters that it cannot reach', async () => {
    const { code, errors } = await startInOutage(['list'], 'redis://127.0.0.1:1').ended;
    expect([code, errors.split('\n').length]).to.eql([69, 2]);
    expect(errors).to.include('unreachable (connect ECONNREFUSED 127.0.0.1:1)');
  });
});

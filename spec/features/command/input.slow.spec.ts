import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { PATIENT_MS, until } from '../../support/until';
import { addressesOf, LONG, useLocks, useMasters } from '../../support/locks';
import { REDLOCK, urisOf, useCommand, type Ended } from '../../support/command';
import { useWork } from './work';

describe('The redlock command, given awkward input,', function () {
  this.timeout(300_000);
  const masters = useMasters(3);
  const locks = useLocks(Infinity);
  const work = useWork();
  const start = useCommand(() => urisOf(masters));
  const run = (...args: readonly string[]): Promise<Ended> => start(args).ended;
  const write = (text: string): string => {
    const file = join(work.path, 'lock.yml');
    writeFileSync(file, text);
    return file;
  };
  const connections = (more = ''): string =>
    `connections:\n${masters.map(({ port }) => `  - { host: 127.0.0.1, port: ${port}${more} }\n`).join('')}`;

  it('accepts any key through --key', async () => {
    for (const key of ['-x', '--help', '--ttl', '-', '--']) {
      const { output, errors } = await run('run', `--key=${key}`, '--', 'echo', 'done');
      expect({ output, errors }, key).to.eql({ output: 'done\n', errors: '' });
    }
  });

  it('prints nothing if the working directory was deleted', async () => {
    const script = 'mkdir "$0/gone"; cd "$0/gone"; rmdir "$0/gone"; exec "$@"';
    const command = [...REDLOCK, 'run', 'job', '--', 'echo', 'done'];
    const { output, errors } = await start([script, work.path, ...command], undefined, ['sh', '-c']).ended;
    expect({ output, errors }).to.eql({ output: 'done\n', errors: '' });
  });

  it('rejects a password of digits that YAML would turn into a number', async () => {
    const file = write(connections(', password: 0012345678901234567'));
    const { code, errors } = await start(['run', 'job', '--config', file, '--', 'echo', 'done'], '').ended;
    expect(code).to.not.equal(0);
    expect(errors).to.include('line 2: connections.0.password needs quotes');
  });

  it('rejects a key prefix with an unexpanded variable', async () => {
    const file = write(`${connections()}options: { key_prefix: "\${APP}:" }\n`);
    const { code, output, errors } = await start(['run', 'job', '--config', file, '--', 'echo', 'done'], '').ended;
    expect([code === 0, output]).to.eql([false, '']);
    expect(errors).to.include('options.key_prefix has a variable with $');
  });

  it("shares the service's lock through its container file and its variables", async () => {
    const service = await locks.open({ connections: addressesOf(masters), options: { key_prefix: 'shop:' } });
    await service.acquireLock(null, 'job', LONG);
    const file = write(
      '- descriptor: pip-services:lock:redlock:default:1.0\n  connections: {{REDLOCK_CONNECTIONS}}\n' +
        '  options: { key_prefix: "{{{LOCK_PREFIX}}}", node_timeout: 15000, connect_timeout: 60000 }\n',
    );
    const args = ['run', 'job', '--timeout', '0', '--config', file, '--', 'echo', 'done'];
    const runWith = (...env: readonly string[]): Promise<Ended> =>
      start(args, undefined, ['env', ...env, ...REDLOCK]).ended;

    expect(await runWith('LOCK_PREFIX=shop:')).to.include({ code: 75, output: '' });
    expect(await runWith('LOCK_PREFIX=')).to.include({ code: 0, output: 'done\n' });
    expect(await runWith()).to.include({ code: 64, output: '' });
  });

  it("takes the default of a container's file only if the variable is not set", async () => {
    const service = await locks.open({ connections: addressesOf(masters), options: { key_prefix: 'dev-' } });
    await service.acquireLock(null, 'job', LONG);
    const file = write(
      '- descriptor: pip-services:lock:redlock:default:1.0\n  connections: {{REDLOCK_CONNECTIONS}}\n' +
        '  options:\n    key_prefix: {{LOCK_STAGE}}{{#unless LOCK_STAGE}}dev{{/unless}}-\n',
    );
    const args = ['run', 'job', '--timeout', '0', '--config', file, '--', 'echo', 'done'];
    const runWith = (...env: readonly string[]): Promise<Ended> =>
      start(args, undefined, ['env', ...env, ...REDLOCK]).ended;

    expect(await runWith()).to.include({ code: 75, output: '' });
    expect(await runWith('LOCK_STAGE=live')).to.include({ code: 0, output: 'done\n' });
  });

  it('escapes control characters in the names of waiters', async () => {
    const [holder, waiting] = await Promise.all(
      ['web-1', 'web-2'].map((owner) => locks.open({ connections: addressesOf(masters), options: { owner } })),
    );
    await holder?.acquireLock(null, 'job', LONG);
    waiting?.acquireLock(null, 'job', LONG, LONG).catch(() => {});
    const queue = 'redlock:waiting:job';
    const namesOn = (): Promise<readonly unknown[]> =>
      Promise.all(masters.map((master) => master.command('ZRANGE', queue, 0, -1)));
    await until(
      async () => String(await namesOn()).match(/web-2/g)?.length === masters.length,
      'the waiter is queued on every master',
      PATIENT_MS,
    );
    for (const master of masters) {
      const [name] = (await master.command('ZRANGE', queue, 0, 0)) as readonly string[];
      await master.command('ZADD', queue, 1, String(name).replace('web-2', '\x1b[2Jweb-3'));
    }
    const { output } = await run('inspect', 'job');
    expect(output)
      .to.include('web-2')
      .and.match(/^[\n -~]*$/);
  });

  it('prints no stack trace for a closed pipe or a full disk', async () => {
    const shell = (line: string): Promise<Ended> =>
      start([line.replace('redlock', REDLOCK.join(' '))], undefined, ['sh', '-c']).ended;
    expect((await shell('redlock --help | true')).errors).to.equal('');
    expect((await shell('redlock --version > /dev/full')).errors).to.match(/^[^\n]*ENOSPC[^\n]*\n$/);
  });
});

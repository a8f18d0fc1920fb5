import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { until } from '../../support/until';
import { addressesOf, useLocks, useMasters } from '../lock/locks';
import { REDLOCK, urisOf, useCommand } from './command';
import { useWork } from './work';

const NOTE = 'job redlock:once';

describe('The command redlock runs a job of many hosts', function () {
  this.timeout(300_000);
  const masters = useMasters(3);
  const locks = useLocks();
  const work = useWork();
  const start = useCommand(() => urisOf(masters));
  const host = (options: string, script: string): ReturnType<typeof start> =>
    start([work.path, script, ...REDLOCK], undefined, [
      ...['sh', '-c', `cd "$0" && script=$1 && shift && exec "$@" run job ${options} -- sh -c "$script"`],
    ]);
  const RETRIED = '--skip --once-per 10m --retry';
  /** Waits until so many hosts wait for the lock. */
  const waiting = async (count: number): Promise<void> => {
    const lock = await locks.open({ connections: addressesOf(masters) });
    await until(async () => (await lock.inspect(null, 'job')).waiters.length === count, 'the others wait');
  };

  it('again with --retry until it has succeeded once, and not a third time', async () => {
    const script = './work; echo run >> runs; [ $(wc -l < runs) -ge 2 ]';
    const hosts = [1, 2, 3].map(() => host(RETRIED, script));
    await work.begun();
    await waiting(2);
    work.finish();
    const codes = (await Promise.all(hosts.map(({ ended }) => ended))).map(({ code, errors }) => `${code}${errors}`);
    expect(codes.sort()).to.eql(['0', '0', '1']);
    expect(readFileSync(join(work.path, 'runs'), 'utf8')).to.equal('run\nrun\n');
    // A timer that fires late.
    expect(await host(RETRIED, 'echo late').ended).to.eql({ code: 0, output: '', errors: '' });
  });

  it('on another host with --retry when the first one dies', async () => {
    const first = host(`${RETRIED} --ttl 3s`, './work');
    await work.begun();
    const next = host(`${RETRIED} --ttl 3s`, 'echo done');
    await waiting(1);
    first.child.kill('SIGKILL');
    expect(await next.ended).to.include({ code: 0, output: 'done\n' });
  });

  it('on another host with --retry when SIGTERM has ended the first one, whatever its exit code is', async () => {
    const first = host(RETRIED, 'exec ./work');
    await work.begun();
    const next = host(RETRIED, 'echo done');
    await waiting(1);
    first.child.kill('SIGTERM');
    expect((await first.ended).code).to.equal(0);
    expect(await next.ended).to.include({ code: 0, output: 'done\n' });
  });

  for (const [retry, key] of [
    ['', 'job'],
    ['--retry', 'job redlock:once'],
  ] as const) {
    it(`and notes all of its time after a wait for "${key}"`, async () => {
      const lock = await locks.open({ connections: addressesOf(masters) });
      const held = await lock.mutex(key).acquire({ autoRenew: true });
      const { ended } = host(`--once-per 10m ${retry}`, retry === '' ? './work' : 'true');
      await until(async () => ((await lock.inspect(null, key)).waiters[0]?.waitedMs ?? 0) > 3000, 'it has waited');
      const sinceMs = performance.now();
      await held.release();
      await (retry === '' ? work.begun() : ended);
      const leftMs = Math.max(...(await Promise.all(masters.map((one) => one.command('PTTL', NOTE)))).map(Number));
      expect(leftMs + performance.now() - sinceMs).to.be.above(589_000);
      work.finish();
      expect((await ended).code).to.equal(0);
    });
  }

  it('on no other host without --retry when the first one dies', async () => {
    const first = host('--skip --once-per 10m --ttl 2s', './work');
    await work.begun();
    first.child.kill('SIGKILL');
    const lock = await locks.open({ connections: addressesOf(masters) });
    await until(async () => !(await lock.inspect(null, 'job')).isHeld, 'its lock has ended');
    expect(await host('--skip --once-per 10m', 'echo again').ended).to.eql({ code: 0, output: '', errors: '' });
  });

  it('although the masters stand still at its start', async () => {
    const file = join(work.path, 'lock.yml');
    const connections = masters.map(({ port }) => `{ host: 127.0.0.1, port: ${port} }`).join();
    writeFileSync(file, `connections: [${connections}]\noptions: { connect_timeout: 300 }\n`);
    await Promise.all(masters.map((master) => master.kill()));
    const { child, ended } = host('--skip --once-per 10m --verbose --config lock.yml', 'echo done');
    let said = '';
    child.stderr?.on('data', (text: string) => (said += text));
    await until(() => said !== '', 'it has looked for them');
    await Promise.all(masters.map((master) => master.restartEmpty()));
    expect(await ended).to.include({ code: 0, output: 'done\n' });
  });
});

/** What a shutdown does for the process's output if that goes to a pipe. */
import { once } from 'node:events';
import { expect } from 'chai';
import { useMasters } from '../../support/locks';
import { PATIENT_MS, until } from '../../support/until';
import { useRunningServices, type RunningService } from './RunningService';
import { stretchTimers } from './stretchTimers';

/** Far more than a pipe holds. */
const LINES = 3_000;
const DUMP_LINES = 300_000;
const BURST = `for (let line = 0; line < ${LINES}; line += 1) process[STREAM].write('result'.padEnd(999) + '\\n');
  console.error('written');`;

const closeReader = ({ process }: RunningService, name: 'stdout' | 'stderr'): Promise<unknown> =>
  once(process.child[name].destroy(), 'close');

describe('The output of a shutdown', function () {
  this.timeout(300_000);
  const masters = useMasters(1);
  const buildWork = useRunningServices(masters);
  const build = (program: string) =>
    buildWork({ program: `const { STREAM = 'stdout' } = process.env; ${program}`, calls: 0 });

  /** Stops reading stdout, sends the signal, and waits for the exit, because `close` would wait for the reader. */
  async function stopUnread({ process: service }: RunningService, signal: NodeJS.Signals): Promise<number | null> {
    const { child } = service;
    child.stdout.pause();
    child.kill(signal);
    await service.printed('written');
    // Only SIGINT is repeated, which interrupts the shutdown once a second has passed.
    const hasExited = (): boolean => child.exitCode !== null || (signal === 'SIGINT' && !child.kill(signal));
    await until(hasExited, 'the process exits', PATIENT_MS);
    child.stdout.resume();
    await service.ended();
    return child.exitCode;
  }

  for (const STREAM of ['stdout', 'stderr'] as const) {
    it(`does not end the work if the reader of ${STREAM} has gone`, async () => {
      const service = await build(`
        const stream = process[STREAM];
        const stopping = shutDownOnSignal(lock);
        await lock.mutex(KEY).acquire().then((lease) => void once(stopping, 'abort').then(async () => {
          for (let row = 0; row < 3; row += 1) await sleep(10, stream.write('row\\n'));
          await lease.release();
        }));`)({ STREAM });
      await closeReader(service, STREAM);
      service.process.child.kill('SIGINT');

      expect(await service.outcome(), service.process.output).to.deep.equal([STREAM === 'stdout' ? 1 : 0, false]);
    });

    it(`reaches the reader of ${STREAM} in full after a burst`, async () => {
      const start = build(`shutDownOnSignal(lock, { cleanUp() { ${stretchTimers(1_000)} ${BURST} } });`);
      const service = await start({ STREAM });
      await service.signal();

      expect([await service.process.ended(), service.process.count('result')]).to.deep.equal([0, LINES]);
    });
  }

  it('fails if the last write of cleanUp finds the reader gone', async () => {
    // The program says `ready` last, or the signal could end it before it has a handler.
    const service = await build(`
      console.log = () => {};
      shutDownOnSignal(lock, { cleanUp: () => void process.stdout.write('total\\n') });
      process.stdout.write('port 0 ready\\n');`)();
    await closeReader(service, 'stdout');
    service.process.child.kill('SIGTERM');

    expect(await service.process.ended()).to.equal(1);
  });

  it('leaves the pipe blocking for a child that has inherited it', async () => {
    // Any use of stdout by the program itself would make the pipe non-blocking.
    const service = await build(`
      import { spawn } from 'node:child_process';
      console.log = console.error;
      const stopping = shutDownOnSignal(lock);
      const lease = await lock.mutex(KEY).acquire();
      const dump = spawn('sh', ['-c', 'read go; yes result | head -n ${DUMP_LINES}'], { stdio: ['pipe', 1, 'ignore'] });
      void once(stopping, 'abort').then(async () => {
        dump.stdin.end('go\\n');
        await Promise.race([once(dump, 'exit'), sleep(500)]);
        console.error('the reader is behind');
      });
      dump.on('exit', () => lease.release());`)();
    service.process.child.stdout.pause();
    await service.signal();
    await service.process.printed('the reader is behind');
    service.process.child.stdout.resume();

    expect([await service.process.ended(), service.process.count('result')]).to.deep.equal([0, DUMP_LINES]);
  });

  it('still ends the process at a broken pipe of any other socket', async () => {
    const service = await build(`
      import { Socket } from 'node:net';
      const error = Object.assign(new Error('the database has gone'), { code: 'EPIPE' });
      shutDownOnSignal(lock, { cleanUp: () => sleep(600_000, new Socket().destroy(error)) });`)();
    await service.signal();

    expect(await service.process.ended()).to.equal(1);
    expect(service.process.output).to.include('the database has gone');
  });

  it('still ends the process at any other error, such as a full disk', async () => {
    const service = await build(`
      const error = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
      shutDownOnSignal(lock, { cleanUp: () => sleep(600_000, setImmediate(() => process.stdout.destroy(error))) });`)();
    await service.signal();

    expect(await service.process.ended()).to.equal(1);
    expect(service.process.output).to.include('no space left on device');
  });

  describe('if its reader has stalled,', () => {
    const buildBurst = (more = '') => build(`shutDownOnSignal(lock, { cleanUp() { ${more} ${BURST} } });`);

    it('is given up long before the deadline', async () => {
      expect(await stopUnread(await buildBurst()(), 'SIGTERM')).to.equal(0);
    });

    it('is no failure if a timer of the application fails meanwhile', async () => {
      const start = buildBurst("setImmediate(() => Promise.reject(new Error('the pool has been closed')));");

      expect(await stopUnread(await start(), 'SIGTERM')).to.equal(0);
    });

    it('is given up at the deadline, which is then no failure', async () => {
      // The deadline's timer is due only after cleanUp, so that a stall cannot let it pass earlier.
      const start = build(`
        const { setTimeout: startTimer } = globalThis;
        let deadline;
        globalThis.setTimeout = (run, ms) => {
          if (ms !== 900) return startTimer(run, ms);
          return (deadline = startTimer(() => hasCleanedUp ? run() : deadline.refresh(), 1));
        };
        let hasCleanedUp = false;
        shutDownOnSignal(lock, { cleanUp() { hasCleanedUp = true; ${stretchTimers(1_000)} ${BURST} } });`);
      const service = await start({ DEADLINE: '900' });

      expect(await stopUnread(service, 'SIGTERM')).to.equal(0);
    });

    it('is given up at a later Ctrl+C', async () => {
      const service = await buildBurst(stretchTimers(1_000))();

      expect(await stopUnread(service, 'SIGINT')).to.equal(1);
      expect(service.process.output).to.include('was interrupted while waiting for the reader of the output.');
    });
  });

  it("gives the application's timers no turn after cleanUp if everything has been written", async () => {
    const service = await build(`
      shutDownOnSignal(lock, { cleanUp: () => void setImmediate(() => console.log('too late')) });`)();
    await service.signal();

    expect([await service.process.ended(), service.process.count('too late')]).to.deep.equal([0, 0]);
  });
});

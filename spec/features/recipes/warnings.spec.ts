import { expect } from 'chai';
import { oncePer, type Lease, type Locker, type RedisLock } from '../../../lib';
import { codeOf } from '../../support/codeOf';
import { collectWarnings, existsOnAll, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
const MARKER = 'digest redlock:once';

describe('A job whose period has been shortened', () => {
  const masters = useMasters(3);
  const warnings: string[] = [];
  // The generous `node_timeout` of the specs causes warnings about TTLs.
  const logger = { warn: (text: string) => text.includes('node_timeout') || warnings.push(text) };
  const open = useLocks().opener(masters, { logger });
  const job = (): string => 'ran';
  beforeEach(() => warnings.splice(0));

  const KINDS: Record<string, (lock: RedisLock) => Locker> = {
    'a mutex': (lock) => lock.mutex('digest'),
    'a read lock': (lock) => lock.readWriteLock('digest').read,
    'a semaphore': (lock) => lock.semaphore('digest', 1),
  };
  for (const [kind, lockerOf] of Object.entries(KINDS)) {
    for (const retry of [false, true]) {
      it(`says how long it is skipped, and runs after the remedy, under ${kind} (retry: ${retry})`, async () => {
        const lock = await open();
        await oncePer(lockerOf(lock), DAY_MS / 2, job, { retry });

        expect(await oncePer(lockerOf(lock), MINUTE_MS, job, { retry })).to.equal(null);
        expect(warnings).to.have.lengthOf(1);
        expect(warnings[0]).to.include('"digest"').and.include('718 minutes').and.include(`"${MARKER}"`);
        await lock.forceRelease(MARKER);
        expect(await oncePer(lockerOf(lock), MINUTE_MS, job, { retry })).to.equal('ran');
      });
    }
  }

  it('warns once, however many keys and periods the process has', async () => {
    const lock = await open();
    for (let id = 0; id < 20; id += 1) {
      await oncePer(lock.mutex(`messages/${id}`), DAY_MS, job);
      await oncePer(lock.mutex(`messages/${id}`), MINUTE_MS + id, job);
    }

    expect(warnings).to.have.lengthOf(1);
  });

  describe('is not suspected', () => {
    async function expectQuietSkip(call: Promise<unknown>): Promise<void> {
      expect(await call).to.equal(null);
      expect(warnings).to.eql([]);
    }

    it('if its period only varies from call to call', async () => {
      const mutex = (await open()).mutex('digest');
      await oncePer(mutex, 19 * MINUTE_MS, job);

      await expectQuietSkip(oncePer(mutex, 10 * MINUTE_MS, job));
    });

    it('if the lock itself is held with a long TTL', async () => {
      await (await open()).mutex('digest', { ttl: 50_000 }).acquire();

      await expectQuietSkip(oncePer((await open()).mutex('digest'), 10_000, job));
    });

    it('if a minority of the masters still has an old run marker', async () => {
      const mutex = (await open()).mutex('digest');
      await oncePer(mutex, MINUTE_MS, job);
      await until(() => existsOnAll(masters, MARKER), 'each master has the marker');
      await masters[0]?.command('PEXPIRE', MARKER, DAY_MS);

      await expectQuietSkip(oncePer(mutex, MINUTE_MS, job));
    });

    it('if another reader with retry is running it, whose run marker follows the TTL', async () => {
      const readerOf = (lock: RedisLock): Locker => lock.readWriteLock('digest', { ttl: MINUTE_MS }).read;
      const [first, second] = [readerOf(await open()), readerOf(await open())];
      const meanwhile = (): Promise<unknown> => oncePer(second, 10_000, job, { retry: true });

      expect(await oncePer(first, 10_000, () => expectQuietSkip(meanwhile()).then(job), { retry: true })).to.equal(
        'ran',
      );
    });
  });
});

describe('A job with retry whose success cannot be recorded', () => {
  const masters = useMasters(1);
  const warnings: string[] = [];
  const open = useLocks().opener(masters, {}, () => collectWarnings(warnings));
  const reports = (): string[] => warnings.filter((text) => text.includes('run marker could not be written'));
  const run = (mutex: Locker, work: (lease: Lease) => unknown): Promise<unknown> =>
    codeOf(oncePer(mutex, DAY_MS, work, { retry: true }));
  beforeEach(() => warnings.splice(0));

  it('warns that it may run again, but not for every key', async () => {
    const lock = await open();
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    let startedCount = 0;
    const work = (): Promise<void> => ((startedCount += 1), ended);
    const results = ['messages/1', 'messages/2'].map((key) => run(lock.mutex(key, { ttl: 3_000 }), work));
    await until(() => startedCount === 2, 'both jobs are running');
    await masters[0]?.kill();
    end();

    expect(await Promise.all(results)).to.eql(['LOCK_LOST', 'LOCK_LOST']);
    expect(reports()).to.have.lengthOf(1);
    expect(reports()[0]).to.match(/"messages\/\d"/);
  });

  it('does not warn if it has heard of a close, which the call reports itself', async () => {
    const lock = await open();
    const work = ({ signal }: Lease): Promise<unknown> => lock.close(null).then(() => signal.aborted);

    expect(await run(lock.mutex('job'), work)).to.equal('CLOSED');
    expect(reports()).to.eql([]);
  });

  it('returns its result, and warns, if it outlasts a close without using its signal', async () => {
    const lock = await open();

    expect(await run(lock.mutex('job'), () => lock.close(null).then(() => 'done'))).to.equal('done');
    expect(reports()).to.have.lengthOf(1);
  });
});

import { execFileSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import { createSandbox, type SinonFakeTimers } from 'sinon';
import { Descriptor, References, RedisLock, type RedisLockConfigSource } from '../../../lib';
import { thrownBy } from '../../support/locks';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);

/** A lookup result that the spec settles after the lock has given up. */
type DeferredResult = PromiseWithResolvers<unknown>;

describe('Opening a lock without a response', () => {
  const sandbox = createSandbox();
  const unhandled: unknown[] = [];
  const recordRejection = (reason: unknown): void => void unhandled.push(reason);
  let clock: SinonFakeTimers;
  beforeEach(() => {
    clock = sandbox.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    process.on('unhandledRejection', recordRejection);
  });
  afterEach(() => {
    process.off('unhandledRejection', recordRejection);
    sandbox.restore();
    unhandled.length = 0;
  });

  const cases: readonly (readonly [source: string, config: (late: DeferredResult) => RedisLockConfigSource])[] = [
    ['from discovery', () => ({ connection: { discovery_key: 'masters' } })],
    ['from the credential store', () => ({ host: 'a', credential: { store_key: 'vault' } })],
    [
      'from a credential function',
      (late) => ({ host: 'a', credentials: { a: async () => (await late.promise) as { password: string } } }),
    ],
    [
      'from a password function',
      (late) => ({ host: 'a', credential: { password: async () => (await late.promise) as string } }),
    ],
  ];
  const openWith = (
    late: DeferredResult,
    config: RedisLockConfigSource,
  ): { lock: RedisLock; opened: Promise<void> } => {
    const lock = new RedisLock(config);
    const component = { resolveAll: () => late.promise, lookup: () => late.promise };
    lock.setReferences(
      References.fromTuples(
        new Descriptor('app', 'discovery', 'late', 'd', '1.0'),
        component,
        new Descriptor('app', 'credential-store', 'late', 's', '1.0'),
        component,
        new Descriptor('app', 'logger', 'none', 'l', '1.0'),
        {},
      ),
    );
    return { lock, opened: lock.open('123') };
  };

  for (const [source, config] of cases) {
    for (const [title, settle] of [
      ['a late result', (late: DeferredResult) => late.resolve([{ host: 'b' }])],
      ['a late failure', (late: DeferredResult) => late.reject(new Error('too late'))],
    ] as const) {
      it(`${source} fails after 10 s, and ${title} has no effect`, async () => {
        const late = Promise.withResolvers();
        const { lock, opened } = openWith(late, config(late));
        const thrown = thrownBy(opened, ConfigException, 'BAD_CONNECTION');
        await clock.tickAsync(9_999);
        expect(clock.countTimers()).to.equal(1);
        await clock.tickAsync(2);
        expectWording((await thrown).message.replace('10000', 'LIMIT'), source).to.include('LIMIT ms');

        settle(late);
        sandbox.restore();
        await new Promise((resolve) => setImmediate(resolve));
        expect(unhandled).to.deep.equal([]);
        expect(lock.isOpen()).to.equal(false);
      });
    }

    it(`${source} waits for connect_timeout when that is longer`, async () => {
      const late = Promise.withResolvers();
      const { opened } = openWith(late, { ...(config(late) as object), options: { connect_timeout: 30_000 } });
      const thrown = thrownBy(opened, ConfigException, 'BAD_CONNECTION');
      await clock.tickAsync(29_999);
      expect(clock.countTimers()).to.equal(1);
      await clock.tickAsync(2);
      expectWording((await thrown).message.replace('30000', 'LIMIT'), source).to.include('LIMIT ms');
    });

    it(`${source} leaves no timer when the lock closes meanwhile`, async () => {
      const late = Promise.withResolvers();
      const { lock, opened } = openWith(late, config(late));
      const outcome = opened.catch((error: unknown) => error);
      await clock.tickAsync(0);
      await lock.close('123');
      expect(await outcome).to.have.property('code', 'CLOSED');
      expect(clock.countTimers()).to.equal(0);
    });
  }

  it('from a certificate file is cancelled when the lock closes', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'redlock-'));
    const file = join(folder, 'ca.pem');
    // Reading from a FIFO blocks until something is written to it.
    execFileSync('mkfifo', [file]);
    const lock = new RedisLock({ host: 'a', tls: { ca: file } });
    const outcome = lock.open('123').catch((error: unknown) => error);
    let isClosed = false;
    const closed = lock.close('123').then(() => (isClosed = true));
    await new Promise((resolve) => setImmediate(resolve));
    const wasClosed = isClosed;
    await writeFile(file, '');
    await Promise.all([closed, rm(folder, { recursive: true })]);

    expect(wasClosed).to.equal(true);
    expect(await outcome).to.have.property('code', 'CLOSED');
  });
});

/** Interrupts the import of examples/one-server/service.mjs, whose placeholders now read and write an SQLite database. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect } from 'chai';
import { freePort } from '../../support/freePort';
import { GENEROUS_TIMEOUTS } from '../../support/locks';
import { pageAt } from '../../support/pages';
import { RedisServer } from '../../support/RedisServer';
import { PATIENT_MS, until } from '../../support/until';
import { blockWith, replaced } from './fragments';
import { Programs } from './programs';
import { type Service, type StartService, useServices } from './Services';

const EXAMPLE = pageAt('examples/one-server/service.mjs').text;
const KEY = 'locks:import';
const BATCHES = Array.from({ length: 10 }, (_, batch) => batch);
/** The batch in which a host pauses. */
const PAUSED = 4;

/** The statement that the example's comment tells its reader to run. */
const UPDATE = /UPDATE .*/.exec(EXAMPLE)?.[0];

/**
 * Follows the example's comments. At the point `PAUSE_AT`, it waits for input. Only the reading of a batch also ends when
 * the signal aborts, as a database driver usually takes none.
 */
const STAND_INS = `
import { once } from 'node:events';
import { DatabaseSync } from 'node:sqlite';

const db = new DatabaseSync(process.env.DATABASE, { timeout: ${PATIENT_MS} });
const loadProgress = async () => db.prepare('SELECT progress FROM imports').get().progress;

async function reach(point, batch, signal) {
  if (point !== process.env.PAUSE_AT || batch !== ${PAUSED}) return;
  console.log('paused');
  await once(process.stdin, 'data', { signal });
}

async function work(name, signal) {
  if (name !== '/import') return;
  const batch = await loadProgress();
  await reach('read', batch, signal);
  return [batch];
}

async function saveBatch({ batch, rows }) {
  await reach('begin', batch);
  db.exec('BEGIN IMMEDIATE');
  for (const row of rows) db.prepare('INSERT INTO imported VALUES (?)').run(row);
  await reach('progress', batch);
  const { changes } = db.prepare('${UPDATE}').run({ batch });
  db.exec(changes === 0 ? 'ROLLBACK' : 'COMMIT');
  if (changes === 0) throw new Error('another host has saved this batch');
  await reach('end', batch);
}`;

interface Host {
  readonly service: Service;
  /** Requests the import, and resolves to the status of the response, or to null if there is none. */
  readonly runImport: () => Promise<number | null>;
}

describe('The import of the service for one server', function () {
  this.timeout(300_000);
  const build = useServices();
  let server: RedisServer;
  let programs: Programs;
  let db: DatabaseSync;
  let withPrintedDeadline: StartService;
  let withShortDeadline: StartService;
  let startScript: StartService;

  before(async () => {
    server = await RedisServer.start();
    programs = new Programs();
    db = new DatabaseSync(join(programs.folder, 'import.db'), { timeout: PATIENT_MS });
    db.exec('CREATE TABLE imports (progress INTEGER); CREATE TABLE imported (batch INTEGER)');

    const path = join(programs.folder, 'locks.json');
    const { options } = JSON.parse(pageAt('examples/one-server/locks.json').text) as { options: object };
    writeFileSync(path, JSON.stringify({ connections: server.uri, options: { ...options, ...GENEROUS_TIMEOUTS } }));
    const withConfig = (text: string): string => replaced(text, "'locks.json'", JSON.stringify(path));

    let text = replaced(withConfig(EXAMPLE), '8080', "8080, '127.0.0.1'");
    text = replaced(text, /^const (?:work|loadProgress|saveBatch) = .*$/gm, '');
    withPrintedDeadline = build(STAND_INS, text);
    withShortDeadline = build(
      STAND_INS,
      replaced(text, 'deadline: 25_000', "deadline: 1_000, cleanUp: () => console.log('cleaned up')"),
    );
    const script = replaced(withConfig(blockWith('docs/shutdown.md', 'migrate').text), '6381', String(server.port));
    startScript = build(replaced(script, "'migration'", "'import'"));
  });
  beforeEach(async () => {
    await server.restartEmpty();
    db.exec('DELETE FROM imported; DELETE FROM imports; INSERT INTO imports VALUES (0)');
  });
  after(async () => {
    db.close();
    programs.remove();
    await server.stop();
  });

  async function startHost(PAUSE_AT = '', start = withPrintedDeadline): Promise<Host> {
    const port = await freePort();
    const service = start({ PAUSE_AT, PORT: String(port), DATABASE: join(programs.folder, 'import.db') });
    const request = async (path: string): Promise<number | null> =>
      (await fetch(`http://127.0.0.1:${port}${path}`).catch(() => null))?.status ?? null;
    await until(async () => (await request('/orders/0')) === 200, 'the service takes locks', PATIENT_MS);
    return { service, runImport: () => request('/import') };
  }

  /** Starts a host, and lets its import run up to that point. */
  async function pauseAt(
    point: string,
    start?: StartService,
  ): Promise<{ readonly service: Service; readonly status: Promise<number | null> }> {
    const { service, runImport } = await startHost(point, start);
    const status = runImport();
    await service.printed('paused');
    return { service, status };
  }

  /** Saves the wait for the TTL. The lock must still be there. */
  async function expireLock(): Promise<void> {
    expect(await server.command('PEXPIRE', KEY, '1')).to.equal(1);
  }

  function savedBatches(): readonly unknown[] {
    const rows = db.prepare('SELECT batch FROM imported ORDER BY rowid').all();
    return rows.map((row) => row['batch']);
  }

  async function expectNextRunToFinish(): Promise<void> {
    expect(await (await startHost()).runImport()).to.equal(200);
    expect(savedBatches()).to.deep.equal(BATCHES);
  }

  for (const [when, point, saved] of [
    ['while it reads a batch', 'read', PAUSED],
    ["between a batch's rows and its progress", 'progress', PAUSED],
    ['just after it has saved a batch', 'end', PAUSED + 1],
  ] as const) {
    it(`saves each batch exactly once if its process is killed ${when}`, async () => {
      const { service, status } = await pauseAt(point);
      service.child.kill('SIGKILL');

      expect([await service.ended(), await status]).to.deep.equal(['SIGKILL', null]);
      expect(savedBatches()).to.have.lengthOf(saved);
      await expireLock();
      await expectNextRunToFinish();
    });
  }

  it('saves each batch exactly once if a shutdown stops it', async () => {
    const { service, status } = await pauseAt('read');
    service.child.kill('SIGTERM');

    expect([await service.ended(), await status, await server.command('EXISTS', KEY)]).to.deep.equal([0, 500, 0]);
    await expectNextRunToFinish();
  });

  it('saves each batch exactly once if the deadline cuts it off, which skips cleanUp', async () => {
    const { service } = await pauseAt('progress', withShortDeadline);
    service.child.kill('SIGTERM');

    expect([await service.ended(), service.count('cleaned up')]).to.deep.equal([1, 0]);
    await expireLock();
    await expectNextRunToFinish();
  });

  it('saves each batch exactly once if it loses its lock after it has checked the signal', async () => {
    const { service, status } = await pauseAt('begin');
    await expireLock();
    await expectNextRunToFinish();
    service.child.stdin.write('\n');

    expect([await status, savedBatches()]).to.deep.equal([500, BATCHES]);
  });

  it('keeps the script of docs/shutdown.md waiting, if that locks the same key', async () => {
    const { service, status } = await pauseAt('read');
    const migrated = async (): Promise<number> => Number(await server.command('LLEN', 'migrated'));
    const isWaiting = async (): Promise<boolean> =>
      ((await server.command('KEYS', '*waiting*import*')) as string[]).length > 0;
    startScript();
    await until(async () => (await isWaiting()) || (await migrated()) > 0, 'the script asks for the lock', PATIENT_MS);
    expect(await migrated()).to.equal(0);

    service.child.stdin.write('\n');
    expect(await status).to.equal(200);
    await until(async () => (await migrated()) === 2, 'the script has run', PATIENT_MS);
  });
});

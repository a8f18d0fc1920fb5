import { expect } from 'chai';
import { updateReport } from '../../../examples/fencing/postgres';
import type { RedisLock } from '../../../lib';
import { useLocks, useMasters } from '../../support/locks';
import { PATIENT_MS, until } from '../../support/until';
import { usePostgres } from './postgres';

describe('examples/fencing/postgres.ts on PostgreSQL', () => {
  const masters = useMasters(3);
  const locks = useLocks(Infinity);
  const db = usePostgres('examples/fencing/postgres.ts');

  beforeEach(() => db.query("TRUNCATE reports; INSERT INTO reports VALUES ('17', 'start')"));

  const open = locks.opener(masters);
  const storedBody = async () => (await db.query<{ body: string }>('SELECT body FROM reports')).rows[0]?.body;

  /** Starts an update that appends `text`, and resolves when it has read the report. It writes when it is resumed. */
  async function pauseAfterRead(lock: RedisLock, text: string): Promise<() => Promise<void>> {
    let resume: (() => void) | undefined;
    const update = updateReport(lock, db, '17', async (body) => {
      await new Promise<void>((resolve) => (resume = resolve));
      return `${body} ${text}`;
    });
    await Promise.race([update, until(() => resume !== undefined, 'the report is read', PATIENT_MS)]);
    return () => {
      resume?.();
      return update;
    };
  }

  /** Two holders have read the report, and the first has lost its lock without noticing. */
  async function twoHolders() {
    const [first, second] = await Promise.all([open(), open()]);
    const resumeFirst = await pauseAfterRead(first, 'first');
    await second.forceRelease('reports/17');
    return { resumeFirst, resumeSecond: await pauseAfterRead(second, 'second') };
  }

  const messageOf = (update: Promise<void>): Promise<string> => update.then(() => 'saved', String);

  it('saves the updates of successive holders', async () => {
    const [first, second] = await Promise.all([open(), open()]);

    for (const lock of [first, second, first]) await updateReport(lock, db, '17', (body) => `${body}!`);

    expect(await storedBody()).to.equal('start!!!');
  });

  it('rejects a late write as soon as the next holder has read', async () => {
    const { resumeFirst, resumeSecond } = await twoHolders();

    const outcome = await messageOf(resumeFirst());

    expect(await storedBody()).to.equal('start');
    expect(outcome).to.include('not saved');
    await resumeSecond();
    expect(await storedBody()).to.equal('start second');
  });

  it('rejects a late write after the next holder has written', async () => {
    const { resumeFirst, resumeSecond } = await twoHolders();
    await resumeSecond();

    expect(await messageOf(resumeFirst())).to.include('not saved');
    expect(await storedBody()).to.equal('start second');
  });

  it('does not let a holder claim a row that has a higher token, or that does not exist', async () => {
    const lock = await open();
    await db.query('UPDATE reports SET fence = $1', [Number.MAX_SAFE_INTEGER]);

    for (const id of ['17', '18']) {
      expect(await messageOf(updateReport(lock, db, id, () => 'changed'))).to.include('does not exist, or a later');
    }
    expect(await storedBody()).to.equal('start');
  });
});

/**
 * Runs a nightly job, and makes up for a run that a deploy, a crash or an outage has left unfinished. Start this program on every
 * host. The lock keeps the runs apart, and a table in PostgreSQL records the finished ones:
 *
 *     CREATE TABLE report_runs (due_date DATE PRIMARY KEY);
 *
 * - Make the job safe to repeat. Every host tries again each minute until the run is recorded, and a host can stop between the
 *   end of the job and its record.
 * - Keep the date out of the lock's key, or a late run could overlap with the next one.
 * - Only the latest run is made up. If it has already happened when you first deploy this program, insert its record first.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { RedisLock, shutDownOnSignal, type Lease } from 'pip-services4-redlock-node';

const lock = new RedisLock('redis://127.0.0.1:6381');
// The pool reads PGHOST, PGUSER and so on. Without a listener, a restart of the database would end the process.
const db = new pg.Pool().on('error', console.error);
const givingUp = new AbortController();

/** Stands in for your job, which has to stop when the signal aborts. */
async function report(dueDate: string, signal: AbortSignal): Promise<void> {
  await sleep(1_000, null, { signal });
  console.log('sent', dueDate);
}

async function runIfDue({ signal }: Lease): Promise<void> {
  // The job is due at 03:00 UTC. The record is read under the lock, because the previous holder may just have written it.
  const dueDate = new Date(Date.now() - 3 * 3_600_000).toISOString().slice(0, 10);
  const { rowCount } = await db.query('SELECT 1 FROM report_runs WHERE due_date = $1', [dueDate]);
  if (rowCount !== 0) return;
  signal.throwIfAborted();
  await report(dueDate, signal);
  await db.query('INSERT INTO report_runs VALUES ($1)', [dueDate]);
}

// A long run is aborted before the deadline, so that it releases its lock, and another host can make it up at once.
const stopping = shutDownOnSignal(lock, { stop: [() => setTimeout(() => givingUp.abort(), 5_000)], deadline: 8_000 });
const mutex = lock.mutex('nightly-report', { timeout: Infinity, signal: stopping, stopOn: givingUp.signal });

while (!stopping.aborted) {
  try {
    await mutex.withLock(runIfDue);
  } catch (error) {
    if (error !== stopping.reason) console.error(error);
  }
  await sleep(60_000);
}

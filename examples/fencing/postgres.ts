/**
 * Fencing on PostgreSQL. See docs/fencing.md. Each row stores the highest token that it has seen:
 *
 *     CREATE TABLE reports (id TEXT PRIMARY KEY, body TEXT NOT NULL, fence BIGINT NOT NULL DEFAULT 0);
 */
import type { Pool } from 'pg';
import type { RedisLock } from 'pip-services4-redlock-node';

/**
 * Replaces the body of a report with `edit(body)`. No update is lost, even if the lease expires during `edit`.
 * The row is claimed as it is read, because after a plain SELECT, the previous holder could still write.
 */
export function updateReport(
  lock: RedisLock,
  db: Pool,
  id: string,
  edit: (body: string) => string | Promise<string>,
): Promise<void> {
  return lock.mutex(`reports/${id}`, { fencing: true, timeout: 5_000 }).withLock(async ({ fencingToken }) => {
    const claimed = await db.query<{ body: string }>(
      'UPDATE reports SET fence = $1 WHERE id = $2 AND fence <= $1 RETURNING body',
      [fencingToken, id],
    );
    const [report] = claimed.rows;
    if (report === undefined) throw new Error(`Report ${id} does not exist, or a later holder has claimed it`);

    const body = await edit(report.body);

    const written = await db.query('UPDATE reports SET body = $3 WHERE id = $2 AND fence = $1', [
      fencingToken,
      id,
      body,
    ]);
    if (written.rowCount === 0) throw new Error(`Report ${id} was not saved, because a later holder has claimed it`);
  });
}

import { once } from 'node:events';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { collectWarnings, LONG, useLocks, useMasters } from '../../support/locks';
import { forkTypescript } from '../../support/typescript';

describe('The warning of close about the locks that it leaves', () => {
  const masters = useMasters(1);
  const locks = useLocks();
  const logged: string[] = [];
  const open = locks.opener(masters, {}, () => collectWarnings(logged));
  const warnings = (): string[] => logged.filter((message) => message.includes('close()'));

  beforeEach(() => void logged.splice(0));

  it('comes once, names a lock that is still held, and counts the others', async () => {
    const lock = await open();
    await lock.mutex('report').acquire();
    for (let count = 0; count < 2; count += 1) await lock.semaphore('exports', 2).acquire({ timeout: LONG });
    await Promise.all([lock.close({ drain: 20 }), lock.close({ drain: 20 })]);

    expect(warnings()).to.have.lengthOf(1);
    expect(warnings()[0]).to.include('"report" and 1 more').and.not.include('acquireLock');
    expect(warnings()[0], 'an empty last sentence').not.to.match(/\s$/);
  });

  it('also comes without a drain, and advises one', async () => {
    const lock = await open();
    await lock.mutex('report').acquire();
    await lock.close();

    expect(warnings()).to.have.lengthOf(1);
    expect(warnings()[0]).to.include('"report"').and.include('drain');
  });

  it('does not come if the holders finish in time, with or without a drain', async () => {
    const [drained, closed] = [await open(), await open()];
    const lease = await drained.mutex('first').acquire();
    const other = await closed.mutex('second').acquire();
    await Promise.all([drained.close({ drain: LONG }), lease.release(), closed.close(), other.release()]);

    expect(warnings()).to.deep.equal([]);
  });

  // With `memory://`, as in an outage, `close` has no socket to wait for.
  for (const scheme of ['redis', 'memory']) {
    it(`reaches stderr before an immediate exit, with ${scheme}://`, async () => {
      const args = [scheme === 'memory' ? 'memory://drain' : (masters[0]?.uri ?? '')];
      const child = forkTypescript(join(__dirname, 'drainAndExit.ts'), args, { execArgv: [], silent: true });
      const [errors] = await Promise.all([text(child.stderr as Readable), once(child, 'exit')]);

      expect(errors).to.match(/"report".*drain/);
    });
  }
});

import { expect } from 'chai';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { addressesOf, LONG, useLocks, useMasters } from '../../support/locks';
import { trackHolder } from '../../support/trackHolder';
import { QUIET, TYPESCRIPT } from '../../support/typescript';

const FIXTURE = join(__dirname, 'fixtures/hold.ts');
const TTL_MS = 1500;

describe('A holder whose process is suspended for longer than its TTL', function () {
  // Another process has to start, and the machine may be busy.
  this.timeout(300_000);

  const locks = useLocks(Infinity);
  const masters = useMasters(3);
  let child: ChildProcess | null = null;
  afterEach(async () => {
    if (child === null || child.exitCode !== null) return;
    const exited = once(child, 'exit');
    child.kill('SIGKILL');
    await exited;
  });

  it("finds the lease lost when it resumes, fires the signal, and does not release the next holder's lock", async () => {
    const config = { connections: addressesOf(masters), options: { retry_timeout: 10 } };
    const holder = spawn(process.execPath, [QUIET, ...TYPESCRIPT, FIXTURE, JSON.stringify(config), String(TTL_MS)], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    child = holder;
    const lines = createInterface({ input: holder.stdout })[Symbol.asyncIterator]();
    const next = async (): Promise<unknown> => JSON.parse(String((await lines.next()).value)) as unknown;
    expect(await next()).to.eql({ isValid: true, fired: 0 });
    holder.kill('SIGSTOP');
    const lock = await locks.open(config);
    const stoppedMs = performance.now();
    await lock.acquireLease('other', 'key', LONG, { timeout: LONG });
    const isStillHeld = await trackHolder(masters, 'key');
    while (performance.now() - stoppedMs < 1.5 * TTL_MS) await new Promise((resolve) => setTimeout(resolve, 20));
    holder.kill('SIGCONT');

    expect(await next()).to.eql({ isValid: false, aborted: true, fired: 1, code: 'LOCK_LOST', kind: 'expired' });
    expect(await once(holder, 'exit')).to.eql([0, null]);
    expect(await isStillHeld()).to.equal(true);
  });
});

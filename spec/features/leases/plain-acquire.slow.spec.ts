import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { Child } from '../../support/Child';
import { addressesOf, useMasters } from '../../support/locks';
import { PATIENT_MS, until } from '../../support/until';

/** Long enough for a process on a busy machine to renew in time. */
const TTL_MS = 4_000;

describe('A plain acquire in a process of its own', () => {
  const masters = useMasters(3);
  const children: Child<string>[] = [];
  let folder: string;
  before(() => void (folder = mkdtempSync(join(tmpdir(), 'plain-acquire-'))));
  afterEach(() => Promise.all(children.splice(0).map((child) => child.kill())));
  after(() => rmSync(folder, { recursive: true }));

  function start(program: string, args: readonly string[]): Child<string> {
    const child = new Child<string>(join(__dirname, 'fixtures', program), args);
    children.push(child);
    return child;
  }

  it('excludes another process for three times the configured TTL', async () => {
    const log = join(folder, 'log');
    const config = JSON.stringify({ connections: addressesOf(masters), options: { ttl: TTL_MS } });
    const workers = [1, 2].map(() => start('plainAcquire.ts', [config, log, String(3 * TTL_MS)]));
    await Promise.all(workers.map((worker) => worker.nextMessage()));
    await Promise.all(workers.map((worker) => worker.send('work')));
    await Promise.all(workers.map(({ exited }) => exited));

    expect(readFileSync(log, 'utf8')).to.equal('start end start end ');
  });

  it('does not keep that process alive if it is never released', async () => {
    const child = start('forgetLease.ts', [String(masters[0]?.port)]);
    await until(() => child.hasExited, 'the process has exited', PATIENT_MS);

    expect(child.process.exitCode).to.equal(0);
    expect(await masters[0]?.command('PTTL', 'forgotten')).to.be.above(0);
  });
});

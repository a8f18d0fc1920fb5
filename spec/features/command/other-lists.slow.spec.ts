import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import type { OtherList } from '../../../lib/api/addOns';
import { type Ended, useCommand } from '../../support/command';
import { addressesOf, GENEROUS_TIMEOUTS, useLocks, useMasters } from '../../support/locks';
import type { Master } from '../../support/Master';
import { untilReady } from '../../support/readiness';
import { removeFolder } from '../../support/removeFolder';
import { PATIENT_MS, until } from '../../support/until';

describe('The other lists of masters in redlock status', function () {
  this.timeout(300_000);
  const masters = useMasters(5);
  const locks = useLocks(Infinity);
  const start = useCommand(() => '');
  let folder: string;
  let options: object;
  before(() => (folder = mkdtempSync(join(tmpdir(), 'lists-'))));
  beforeEach(() => (options = GENEROUS_TIMEOUTS));
  after(() => removeFolder(folder));

  const pick = (names: string): Master[] => masters.filter((_, index) => names.includes('ABCDE'.charAt(index)));
  const addresses = (names: string): string[] => pick(names).map(({ host, port }) => `${host}:${port}`);

  async function open(names: string, own: object = {}): Promise<RedisLock> {
    const logger = { warn(): void {} };
    const lock = await locks.open({ connections: addressesOf(pick(names)), options: { ...options, ...own, logger } });
    await untilReady(lock, PATIENT_MS);
    return lock;
  }

  function status(names: string, ...flags: readonly string[]): Promise<Ended> {
    const file = join(folder, 'locks.json');
    writeFileSync(file, JSON.stringify({ connections: addressesOf(pick(names)), options }));
    return start(['status', ...flags, '--config', file]).ended;
  }

  async function otherLists(names: string): Promise<readonly OtherList[] | null> {
    return (JSON.parse((await status(names, '--json')).output) as { otherLists: OtherList[] | null }).otherLists;
  }

  for (const [old, current, shared] of [
    ['ABC', 'ABCD', 'ABC'],
    ['ABC', 'ABD', 'AB'],
    ['AB', 'A', 'A'],
  ] as const) {
    it(`show a process that uses ${old} beside ${current}, and change no exit code`, async () => {
      await open(old);
      const { code, output } = await status(current);
      const more = old.length > shared.length ? ' and 1 more' : '';

      expect(code).to.equal(0);
      expect(output.replace(/[\d.]+ s ago/, 'recently')).to.include(
        `A different list of masters was last used recently: ${addresses(shared).join(', ')}${more}\nReady`,
      );
    });
  }

  it('are empty if the other processes have the same masters, whatever their prefixes', async () => {
    await open('ABC', { key_prefix: 'app:' });
    await open('ABC');

    expect(await otherLists('ABC')).to.eql([]);
  });

  it('say when a list was last used, until its settling time has passed', async () => {
    options = { ...GENEROUS_TIMEOUTS, restart_guard: 20_000, ttl: 10_000 };
    const old = await open('ABC');
    await open('ABCD');
    await old.close();
    const closedMs = performance.now();
    const [list] = (await otherLists('ABCD')) ?? [];
    expect(list).to.deep.include({ size: 3, shared: addresses('ABC') });

    const sinceCloseMs = performance.now() - closedMs;
    const [later] = (await otherLists('ABCD')) ?? [];
    expect(later?.lastUsedAgoMs).to.be.within(sinceCloseMs - 100, 24_000);
    await until(async () => (await otherLists('ABCD'))?.length === 0, 'the old list has gone', PATIENT_MS);
  });

  it('are unknown, and not empty, if the command reads no heartbeats', async () => {
    await open('ABC');
    options = { ...GENEROUS_TIMEOUTS, restart_guard: 0 };

    expect(await otherLists('AB')).to.equal(null);
  });
});

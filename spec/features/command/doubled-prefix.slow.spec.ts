import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { addressesOf, LONG, useLocks, useMasters } from '../../support/locks';
import { removeFolder } from '../../support/removeFolder';
import { type Ended, useCommand } from '../../support/command';

describe('redlock inspect with a key prefix in its configuration', () => {
  const masters = useMasters(1);
  const open = useLocks().opener(masters, { key_prefix: 'app:' });
  const start = useCommand(() => '');
  let folder: string;
  before(() => (folder = mkdtempSync(join(tmpdir(), 'prefix-'))));
  after(() => removeFolder(folder));

  function inspect(key: string, keyPrefix = 'app:'): Promise<Ended> {
    const file = join(folder, 'locks.json');
    writeFileSync(file, JSON.stringify({ connections: addressesOf(masters), options: { key_prefix: keyPrefix } }));
    return start(['inspect', key, '--json', '--config', file]).ended;
  }

  it('suggests the key without the prefix on stderr, and still reports the key that it was given', async () => {
    await (await open()).acquireLock(null, 'job', LONG);
    const { code, output, errors } = await inspect('app:job');

    expect(code).to.equal(0);
    expect(JSON.parse(output)).to.include({ key: 'app:job', isHeld: false });
    expect(errors).to.include('"app:app:job"').and.to.include('"job"');
  });

  it('gives no hint for a held lock whose name starts with the prefix', async () => {
    await (await open()).acquireLock(null, 'app:job', LONG);

    expect(await inspect('app:job')).to.include({ code: 0, errors: '' });
  });

  it('gives no hint for a free key that does not repeat a prefix', async () => {
    expect(await inspect('report')).to.include({ code: 0, errors: '' });
    expect(await inspect('app:job', '')).to.include({ code: 0, errors: '' });
  });
});

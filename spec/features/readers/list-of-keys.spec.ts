import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import { thrownBy, useLocks, useMasters } from '../../support/locks';

describe('A read-write lock on a list of keys, which only JavaScript can ask for', () => {
  const open = useLocks().opener(useMasters(1));

  it('refuses a reader without locking anything, and still serves a writer', async () => {
    const { read, write } = (await open()).readWriteLock(['a', 'b'] as unknown as string, { timeout: 0 });
    await thrownBy(read.acquire(), ConfigException, 'BAD_OPTION');

    expect(await write.withLock((within) => read.withLock(() => 'nested', { within }))).to.equal('nested');
  });
});

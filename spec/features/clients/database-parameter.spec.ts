import { expect } from 'chai';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { readConnection } from '../../../lib/config/ConnectionConfig';
import { parseConfig } from '../../../lib/config/LockConfig';
import { Section } from '../../../lib/config/Section';
import { discoveredSettingWarnings } from '../../../lib/config/unreadSettings';
import { collectWarnings, existsOnAll, LONG, useLocks, useMasters } from '../../support/locks';

describe('A URI with the parameter db, which a client of redis ignores', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const mentionsParameter = (warnings: readonly string[]): boolean => warnings.some((text) => text.includes('?db='));

  for (const [ofClient, ofLock, isShared] of [
    ['?db=3', '?db=3', false],
    ['?db=3', '/?family=4&db=3', false],
    ['?db=3', '/0', true],
    ['?db=0', '?db=0', true],
    ['/3?db=3', '/3?db=3', true],
    ['/0?db=3', '/0', true],
    ['/3', '/3', true],
  ] as const) {
    it(`${isShared ? 'shares the locks' : 'causes a warning'} if the client has ${ofClient} and the lock ${ofLock}`, async () => {
      const [clientWarnings, warnings]: [string[], string[]] = [[], []];
      const connection = createClient({ url: `${masters[0]?.uri}${ofClient}` });
      const fromClient = await locks.open({ connection }, collectWarnings(clientWarnings));
      const fromUri = await locks.open({ url: `${masters[0]?.uri}${ofLock}` }, collectWarnings(warnings));
      await fromClient.acquireLock(null, 'key', LONG);

      expect(await fromUri.tryAcquireLock(null, 'key', LONG)).to.equal(!isShared);
      expect([clientWarnings, warnings].map(mentionsParameter)).to.deep.equal([ofClient === '?db=3', !isShared]);
    });
  }

  for (const [title, options, isShared] of [
    ['causes a warning for that client, whose locks stay in database 0', {}, false],
    ['causes no warning for that client if its options name the same database', { database: 3 }, true],
  ] as const) {
    it(title, async () => {
      const url = `redis://127.0.0.1:${masters[0]?.port}/?family=4&db=3`;
      const [warnings, ioredisWarnings]: [string[], string[]] = [[], []];
      const lock = await locks.open({ connection: createClient({ url, ...options }) }, collectWarnings(warnings));
      const connection = new Redis(url, { lazyConnect: true });
      const other = await locks.open({ connection }, collectWarnings(ioredisWarnings));
      await lock.acquireLock(null, 'key', LONG);

      expect(await other.tryAcquireLock(null, 'key', LONG)).to.equal(!isShared);
      expect(await existsOnAll(masters, 'key')).to.equal(!isShared);
      expect([warnings, ioredisWarnings].map(mentionsParameter)).to.deep.equal([!isShared, false]);
    });
  }

  it('causes a warning in a result of discovery', () => {
    const result = Section.from({ uri: 'redis://a?db=3' }, 'connection');
    expect(discoveredSettingWarnings(readConnection(result), result)).to.satisfy(mentionsParameter);
  });

  it('causes no warning for a socket, for Sentinels, or if the database is a separate setting', () => {
    for (const config of ['unix:///a.sock?db=3', 'redis+sentinel://a/m?db=3', { uri: 'redis://a?family=4', db: 3 }])
      expect(parseConfig(config).warnings).to.deep.equal([]);
  });
});

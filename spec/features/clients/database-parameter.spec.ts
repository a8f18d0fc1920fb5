import { expect } from 'chai';
import { createClient } from 'redis';
import { collectWarnings, LONG, useLocks, useMasters } from '../../support/locks';

describe('A client of redis whose URL has the parameter db, which that package ignores', () => {
  const locks = useLocks();
  const masters = useMasters(1);

  for (const [suffix, isShared] of [
    ['?db=3', false],
    ['/3?db=3', true],
    ['/3', true],
    ['', true],
  ] as const) {
    it(`${isShared ? 'excludes' : 'warns that it does not exclude'} a lock on the URL that ends in "${suffix}"`, async () => {
      const url = `${masters[0]?.uri}${suffix}`;
      const warnings: string[] = [];
      const fromClient = await locks.open({ connection: createClient({ url }) }, collectWarnings(warnings));
      await fromClient.acquireLock(null, 'key', LONG);

      expect(await (await locks.open({ url })).tryAcquireLock(null, 'key', LONG)).to.equal(!isShared);
      expect(warnings.some((text) => text.includes('?db='))).to.equal(!isShared);
    });
  }
});

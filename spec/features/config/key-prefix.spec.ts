import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import { addressesOf, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';

describe('A key_prefix', () => {
  const locks = useLocks();
  const masters = useMasters(1);

  for (const blank of [' ', '\n', '\t ']) {
    it(`that is ${JSON.stringify(blank)} counts as absent`, async () => {
      const open = locks.opener(masters);
      const [without, other] = [await open({}), await open({ key_prefix: blank })];

      await without.acquireLock(null, 'orders/17', LONG);
      expect(await other.tryAcquireLock(null, 'orders/17', LONG)).to.equal(false);
    });
  }

  const misspelled: readonly object[] = [
    ...['keyPrefix', 'key-prefix', 'KEY_PREFIX', 'key_perfix', 'prefix', 'lockPrefix'].map((name) => ({
      options: { [name]: 'shop:' },
    })),
    { key_prefix: 'shop:' },
    { Options: { key_prefix: 'shop:' } },
  ];
  for (const config of misspelled) {
    it(`is rejected rather than ignored when it is misspelled: ${JSON.stringify(config)}`, async () => {
      const connections = addressesOf(masters);
      const holder = await locks.open({ connections, options: { key_prefix: 'shop:' } });
      await holder.acquireLock(null, 'orders/17', LONG);
      const use = async (): Promise<boolean> => {
        const other = await locks.open({ connections, ...config });
        return other.tryAcquireLock(null, 'orders/17', LONG);
      };

      const { message } = await thrownBy(use(), ConfigException, 'BAD_OPTION');
      expect(message).to.match(/ options\.key_prefix$/);
    });
  }
});

import { expect } from 'chai';
import { parseConfig } from '../../../lib/config/LockConfig';

describe("The warning about a client's connectTimeout", () => {
  for (const settings of [{ host: 'a', connectTimeout: 5000 }, { socket: { host: 'a', connectTimeout: 5000 } }]) {
    it(`names the lock's option for ${JSON.stringify(settings)}`, () => {
      for (const config of [settings, { connection: settings }, [settings]])
        expect(parseConfig(config).warnings.join()).to.include('`options.connect_timeout`');
    });
  }
});

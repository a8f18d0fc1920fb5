import { expect } from 'chai';
import { parseConfig } from '../../../../lib/config/LockConfig';

describe("The warning about a client's connectTimeout", () => {
  for (const settings of [{ host: 'a', connectTimeout: 5000 }, { socket: { host: 'a', connectTimeout: 5000 } }]) {
    it(`names the lock's option for ${JSON.stringify(settings)}`, () => {
      for (const config of [settings, { connection: settings }, [settings]])
        expect(parseConfig(config).warnings.join()).to.include('`options.connect_timeout`');
    });
  }
});

describe('The suggestion for an unknown option', () => {
  const suggestions: Readonly<Record<string, string | undefined>> = {
    node_timout: 'node_timeout',
    conect_timout: 'connect_timeout',
    retires: 'retries',
    notifyy: 'notify',
    ownet: 'owner',
    TTL: 'ttl',
    idle_timeout: undefined,
    read_timeout: undefined,
    auto_reconnect: undefined,
    order: undefined,
    tl: undefined,
  };
  for (const [written, meant] of Object.entries(suggestions)) {
    it(`is ${meant ?? 'left out'} for ${written}`, () => {
      const [warning = ''] = parseConfig('redis://a', { [written]: 1 }).warnings;

      expect(warning).to.include(`options.${written} is not a known setting`);
      expect(/did you mean `options\.(\w+)`/.exec(warning)?.[1]).to.equal(meant);
    });
  }
});

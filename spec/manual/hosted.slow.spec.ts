import { expect } from 'chai';
import { parse } from 'yaml';
import { parseConfig } from '../../lib/config/LockConfig';
import { codeIn, PAGES, tableOf } from './pages';

const SERVICES = tableOf(PAGES, 'Service', 'Support', 'Example `uri`', '`tls`');

describe('The table of hosted services', () => {
  it('lists at least ten services', () => {
    expect(SERVICES).to.have.lengthOf.at.least(10);
  });

  for (const row of SERVICES) {
    const { Service: service = '', Support: support = '', 'Example `uri`': uriCell = '', '`tls`': tlsCell = '' } = row;
    const [uri] = codeIn(uriCell);
    const [tls] = codeIn(tlsCell);

    it(`says whether ${service} was tested or only assessed`, () => {
      expect(support).to.match(/^(Tested|Passes on a stand-in|Expected to work|Not expected to work)\b/);
    });

    if (uri === undefined) continue;

    it(`gives a valid configuration for ${service}, with TLS if its URI asks for it`, () => {
      const section = { uri, ...(tls === undefined ? {} : { tls: parse(tls) as object }) };
      const { connections, warnings } = parseConfig({ connections: { a: section } });

      // The only acceptable warning is the one about turning off certificate verification.
      expect(warnings).to.have.lengthOf(tls === '{ reject_unauthorized: false }' ? 1 : 0);
      expect(connections).to.have.lengthOf(1);
      expect(connections[0]?.tls !== null).to.equal(uri.startsWith('rediss:'));
    });
  }
});

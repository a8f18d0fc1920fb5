/** Checks the mistakes in the Compose files that would go unnoticed, because the specs usually run without Docker. */
import { expect } from 'chai';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { blocksOf, README } from '../../support/pages';

interface Service {
  readonly ports?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly depends_on?: Readonly<Record<string, unknown>>;
}

type Services = Readonly<Record<string, Service>>;

function servicesOf(name: string): Services {
  const text = readFileSync(join(__dirname, '../../../docker', name), 'utf8');
  return (parse(text, { merge: true }) as { readonly services: Services }).services;
}

describe('The Compose files', () => {
  const dev = servicesOf('docker-compose.dev.yml');
  const { tests, ...testMasters } = servicesOf('docker-compose.test.yml');

  it('publish their masters only on the loopback address, because these have no password', () => {
    const published = [...Object.values(dev), ...Object.values(testMasters)].flatMap(({ ports }) => ports ?? []);

    expect(published).not.to.be.empty;
    for (const port of published) expect(port).to.match(/^127\.0\.0\.1:/);
  });

  it("start the masters of the README's first example with its command", () => {
    const [, names = ''] =
      /^docker compose -f docker\/docker-compose\.dev\.yml up .*--wait (.*)$/m.exec(README.text) ?? [];
    const published = names.split(' ').map((name) => dev[name]?.ports?.[0]?.replace(/:6379$/, ''));
    const example = blocksOf(README).find(({ language }) => language === 'ts');

    expect(example?.text.match(/127\.0\.0\.1:\d+/g)).to.eql(published);
  });

  it('give each test master the variables that ComposeMaster sets for it', () => {
    for (const [name, service] of Object.entries(testMasters)) {
      const prefix = name.replace('master-', 'MASTER_');
      expect(JSON.stringify(service).match(/MASTER_\w+/g), name).to.have.members([`${prefix}_PORT`, `${prefix}_ARGS`]);
    }
  });

  it('let the container of the tests wait for every test master, and use it', () => {
    const names = Object.keys(testMasters);
    const uris = tests?.environment?.['REDIS_MASTERS']?.split(' ');

    expect(Object.keys(tests?.depends_on ?? {})).to.have.members(names);
    expect(uris?.map((uri) => new URL(uri).hostname)).to.have.members(names);
  });
});

import { expect } from 'chai';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';

interface Service {
  readonly image: string;
  readonly command: string;
  readonly ports?: readonly string[];
  readonly volumes?: readonly string[];
  readonly healthcheck?: { readonly test: readonly string[] };
  readonly environment?: Readonly<Record<string, string>>;
  readonly depends_on?: Readonly<Record<string, { readonly condition: string }>>;
  readonly container_name?: string;
  readonly profiles?: readonly string[];
}

interface ComposeFile {
  readonly name: string;
  readonly services: Readonly<Record<string, Service>>;
}

const MASTERS = ['master-1', 'master-2', 'master-3', 'master-4', 'master-5'];
/** The specs need up to seven masters at once. */
const TEST_MASTERS = [...MASTERS, 'master-6', 'master-7'];

function load(name: string): { readonly text: string; readonly file: ComposeFile } {
  const text = readFileSync(join(__dirname, '../../docker', name), 'utf8');
  return { text, file: parse(text, { merge: true }) as ComposeFile };
}

for (const [name, services] of [
  ['docker-compose.dev.yml', MASTERS],
  ['docker-compose.test.yml', TEST_MASTERS],
] as const) {
  describe(name, () => {
    const { text, file } = load(name);
    const masters = Object.entries(file.services).filter(([, { image }]) => /^(redis|valkey)/.test(image));

    it(`has ${services.length} masters with Redis 7 or later`, () => {
      expect(masters.map(([service]) => service)).to.eql(services);
      for (const [, { image }] of masters) expect(Number(/:(\d+)/.exec(image)?.[1])).to.be.at.least(7);
    });

    it('has no replication, cluster or sentinel', () => {
      expect(text).not.to.match(/replicaof|slaveof|cluster|sentinel/i);
    });

    it('checks the health of each master with PING', () => {
      for (const [service, { healthcheck }] of masters) {
        expect(healthcheck?.test.join(' '), service).to.match(/redis-cli ping .*PONG/);
      }
    });

    it('publishes ports from 6381 upwards, on the loopback address only', () => {
      const published = masters.map(([, { ports }]) => ports?.map((port) => withDefaults(port)));
      expect(published).to.eql(services.map((_, index) => [`127.0.0.1:${6381 + index}:6379`]));
    });

    it('sets no container names', () => {
      for (const [service, { container_name }] of masters) expect(container_name, service).to.equal(undefined);
    });
  });
}

describe('docker-compose.dev.yml and docker-compose.test.yml', () => {
  const dev = load('docker-compose.dev.yml').file;
  const test = load('docker-compose.test.yml').file;

  it('have different project names', () => {
    expect(dev.name).not.to.equal(test.name);
  });

  it('keep the data of each development master in a volume', () => {
    const volumes = MASTERS.map((master) => dev.services[master]?.volumes);
    expect(volumes).to.eql(MASTERS.map((master) => [`${master}:/data`]));
    for (const master of MASTERS) expect(dev.services[master]?.command).to.include('--appendonly yes');
  });

  it('configure each test master through its own variables', () => {
    for (const [index, master] of TEST_MASTERS.entries()) {
      const { ports, command } = test.services[master] ?? {};
      expect(ports?.[0]).to.include(`\${MASTER_${index + 1}_PORT:-`);
      expect(command).to.match(new RegExp(`--save "" --appendonly no .*\\$\\{MASTER_${index + 1}_ARGS:-\\}$`));
    }
  });

  it('run the tests only on request, once the masters are healthy', () => {
    const tests = test.services['tests'];
    expect(tests?.profiles).to.eql(['tests']);
    const uris = tests?.environment?.['REDIS_MASTERS']?.split(' ');
    expect(uris).to.eql(TEST_MASTERS.map((master) => `redis://${master}:6379`));
    expect(Object.entries(tests?.depends_on ?? {})).to.eql(
      TEST_MASTERS.map((master) => [master, { condition: 'service_healthy' }]),
    );
  });
});

/** Replaces each `${NAME:-default}` by its default, as Compose does for a variable that is not set. */
function withDefaults(text: string): string {
  return text.replaceAll(/\$\{\w+:-([^}]*)\}/g, '$1');
}

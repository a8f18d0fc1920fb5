import { expect } from 'chai';
import { GENEROUS_TIMEOUTS, useMasters } from '../../support/locks';
import { blocksOf, pageAt, type Block } from '../../support/pages';
import { Programs } from './programs';

/** Stands in for the AWS SDK. Its signature names everything that the real one would cover. */
const FAKE_AWS = `
const Sha256 = null;
const fromNodeProviderChain = () => null;
class SignatureV4 {
  constructor({ service }) { this.service = service; }
  async presign({ headers, query }, { expiresIn }) {
    return { query: { ...query, Signature: [this.service, headers.host, expiresIn].join('.') } };
  }
}`;

describe('The documented setup', function () {
  this.timeout(300_000);
  const masters = useMasters(3);
  let programs: Programs;

  before(() => {
    programs = new Programs();
  });
  after(() => programs.remove());

  async function run(name: string, text: string): Promise<readonly string[]> {
    const block: Block = { file: `${name}.md`, language: 'js', line: 1, text };
    programs.build([block]);
    return (await programs.run(block)).output;
  }

  it('for ElastiCache sends each master the token for its own replication group', async () => {
    const groups = ['locks-a', 'locks-b', 'locks-c'];
    const tokenOf = (group = ''): string => `${group}/?Action=connect&User=app&Signature=elasticache.${group}.900`;
    for (const [index, master] of masters.entries()) {
      await master.command('ACL', 'SETUSER', 'app', 'on', `>${tokenOf(groups[index])}`, '~*', '+@all');
    }
    const ports = JSON.stringify(masters.map(({ port }) => port));
    const local = pageAt('examples/platforms/elasticache.mjs')
      .text.replace(/^import .* from '@(?:aws|smithy).*$/gm, '')
      .replace(/`rediss:.*?`/, `'redis://127.0.0.1:' + ${ports}[groups.indexOf(group)]`)
      .replace('new RedisLock({', `$& options: ${JSON.stringify({ ...GENEROUS_TIMEOUTS, quorum: 3 })},`);
    expect(local).not.to.include('amazonaws');

    const use = "console.log(await lock.mutex('key').withLock(() => 'held')); await lock.close();";
    expect(await run('elasticache', [FAKE_AWS, local, use].join('\n'))).to.deep.equal(['held']);
    for (const master of masters) {
      expect(await master.command('ACL', 'LOG')).to.deep.equal([]);
      await master.command('ACL', 'DELUSER', 'app');
    }
  });

  it('for OpenTelemetry exports the documented trace, and the metrics', async () => {
    // The console exporters print with console.dir.
    const asJson = 'console.dir = (value) => console.log(JSON.stringify(value));';
    const service = pageAt('examples/platforms/opentelemetry.mjs').text.replace('6381', String(masters[0]?.port));
    const exported = (await run('opentelemetry', `${asJson}\n${service}`)).map((line) => JSON.parse(line) as Exported);

    const spans = exported.filter(({ id }) => id !== undefined);
    const outline = (parentId: string | undefined, depth: number): readonly (readonly [number, string])[] =>
      spans
        .filter(({ parentSpanContext }) => parentSpanContext?.spanId === parentId)
        .flatMap(({ id, name = '' }) => [[depth, name] as const, ...outline(id, depth + 1)]);
    const drawing = blocksOf(pageAt('docs/observability.md')).find(({ language }) => language === 'text')?.text ?? '';
    // Each level of the drawing is indented by three characters.
    const drawn = drawing.split('\n').map((line) => [line.search(/\w/) / 3, line.slice(line.search(/\w/))]);
    expect(outline(undefined, 0)).to.deep.equal(drawn);
    const metrics = exported.map(({ descriptor }) => descriptor?.name);
    expect(metrics).to.include.members(['redlock.acquired', 'redlock.lost', 'redlock.hold_time', 'redlock.votes']);
  });
});

/** A span or a metric, as the console exporters print it. */
interface Exported {
  readonly id?: string;
  readonly name?: string;
  readonly parentSpanContext?: { readonly spanId: string };
  readonly descriptor?: { readonly name: string };
}

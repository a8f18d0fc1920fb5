/** Files below the size limit that a search in quadratic time would take minutes to get through. */
import { expect } from 'chai';
import { parseConfig } from '../../../lib/config/LockConfig';
import { resolveMasters } from '../../../lib/config/resolveMasters';
import { configErrorOf } from './configErrorOf';
import { parseFile } from './parseFile';

const numbered = (count: number, prefix: string): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`);

describe('A large configuration file', () => {
  const invalid: readonly (readonly [title: string, content: string, cause: RegExp])[] = [
    ['unclosed template braces', `a: "${'{{'.repeat(400_000)}`, /not valid YAML/],
    ['unclosed variables', `a: "${'${a'.repeat(300_000)}`, /not valid YAML/],
    ['an unclosed string of escaped quotes', `{"a": "${'\\"'.repeat(450_000)}`, /not valid YAML/],
    ['a URI of question marks and commas', `connection: "redis://a${'?,'.repeat(450_000)}@"`, /must be a URI/],
    ['a number that does not end', `options: { drift_factor: ${'1'.repeat(900_000)}x }`, /must be a number/],
  ];
  for (const [title, content, cause] of invalid) {
    it(`is rejected if it has ${title}`, () => expect(() => parseFile(content)).to.throw(cause));
  }

  const valid: readonly (readonly [title: string, settings: object, masters: number])[] = [
    ['a list of connections', { connections: numbered(4_990, 'redis://h') }, 4_990],
    ['a string of connections', { connections: numbered(50_000, 'redis://h').join() }, 50_000],
    ['a cluster URI with many nodes', { connections: `redis-cluster://${numbered(130_000, 'h').join()}` }, 3],
    ['many Sentinels', { sentinels: numbered(130_000, 'h').join(), master_name: 'm' }, 1],
  ];
  for (const [title, settings, masters] of valid) {
    it(`is read if it has ${title}`, async () => {
      expect(await resolveMasters(null, parseFile(JSON.stringify(settings)), null)).to.have.length(masters);
    });
  }
});

describe('A configuration whose redisOptions contain themselves', () => {
  it('is rejected as too large', async () => {
    const redisOptions: Record<string, unknown> = {};
    for (const name of [...numbered(100, 'self'), 'redisOptions']) redisOptions[name] = redisOptions;
    const { message } = await configErrorOf(() => parseConfig({ host: 'a', redisOptions }));
    expect(message).to.include('too large');
  });
});

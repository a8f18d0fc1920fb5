/** Files below the size limit that a search in quadratic time would take seconds or minutes to get through. */
import { expect } from 'chai';
import { parseConfig } from '../../../lib/config/LockConfig';
import { configErrorOf } from '../../support/configErrorOf';
import { resolveMasters } from '../../support/resolveMasters';
import { parseFile } from './parseFile';

const numbered = (count: number, prefix: string): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`);

const PARTS = 50;

/**
 * Reads one file of the given size, and the same amount in many small files. In linear time both are the same work, and in
 * quadratic time the large file is {@link PARTS} times as much. The steps of a regular expression cannot be counted, so
 * this compares CPU time, to which other processes do not add.
 */
async function expectLinearWork(size: number, read: (size: number) => unknown): Promise<void> {
  const cpuMsOf = async (files: number): Promise<number> => {
    const before = process.cpuUsage();
    for (let file = 0; file < files; file += 1) await read(Math.floor(size / files));
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1000;
  };
  const smallMs = await cpuMsOf(PARTS);
  // The margins allow for the garbage collector, which has more to do for the large file.
  expect(await cpuMsOf(1), 'ms of CPU time for the large file').to.be.below(3 * smallMs + 500);
}

describe('A large configuration file', () => {
  const invalid: readonly (readonly [title: string, size: number, content: (size: number) => string, cause: RegExp])[] =
    [
      ['unclosed template braces', 400_000, (n) => `a: "${'{{'.repeat(n)}`, /too large/],
      ['unclosed variables', 300_000, (n) => `a: "${'${a'.repeat(n)}`, /not valid YAML/],
      ['an unclosed string of escaped quotes', 79_000, (n) => `{"a": "${'\\"'.repeat(n)}`, /not valid YAML/],
      [
        'a URI of question marks and commas',
        450_000,
        (n) => `connection: "redis://a${'?,'.repeat(n)}@"`,
        /must be a URI/,
      ],
      [
        'a number that does not end',
        900_000,
        (n) => `options: { drift_factor: ${'1'.repeat(n)}x }`,
        /must be a number/,
      ],
    ];
  for (const [title, size, content, cause] of invalid) {
    it(`is rejected in linear time if it has ${title}`, () =>
      expectLinearWork(size, (n) => expect(() => parseFile(content(n))).to.throw(cause)));
  }

  const valid: readonly (readonly [
    title: string,
    size: number,
    settings: (size: number) => object,
    masters?: number,
  ])[] = [
    ['a list of connections', 4_990, (n) => ({ connections: numbered(n, 'redis://h') })],
    ['a string of connections', 4_990, (n) => ({ connections: numbered(n, 'redis://h').join() })],
    [
      'a cluster URI with many nodes',
      130_000,
      (n) => ({ connections: `redis-cluster://${numbered(n, 'h').join()}` }),
      3,
    ],
    ['many Sentinels', 130_000, (n) => ({ sentinels: numbered(n, 'h').join(), master_name: 'm' }), 1],
  ];
  for (const [title, size, settings, masters] of valid) {
    it(`is read in linear time if it has ${title}`, () =>
      expectLinearWork(size, async (n) => {
        expect(await resolveMasters(null, parseFile(JSON.stringify(settings(n))), null)).to.have.length(masters ?? n);
      }));
  }
});

describe('Thousands of URIs', () => {
  it('are rejected in a string as they are in a list', async () => {
    const uris = numbered(15_000, 'redis://h');
    const { code, message } = await configErrorOf(() => parseConfig({ connections: uris }));
    expect(await configErrorOf(() => parseConfig({ connections: uris.join() }))).to.include({ code, message });
  });
});

describe('A configuration whose redisOptions contain themselves', () => {
  it('is rejected as too large', async () => {
    const redisOptions: Record<string, unknown> = {};
    for (const name of [...numbered(100, 'self'), 'redisOptions']) redisOptions[name] = redisOptions;
    const { message } = await configErrorOf(() => parseConfig({ host: 'a', redisOptions }));
    expect(message).to.include('too large');
  });
});

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { evaluateSections } from '../../../lib/cli/templateSections';
import { useWording } from '../../support/wording';
import { CACHE, LOCK, readFile, refusalOf } from './readFile';

const expectWording = useWording(__filename);
const withOwner = (yaml: string): string => `${LOCK}  options.owner: ${yaml}\n`;
const ownerOf = (file: string, env: NodeJS.ProcessEnv = {}): unknown =>
  (readFile(file, env) as Record<string, unknown>)['options.owner'];

describe("A default in a container's file", () => {
  for (const yaml of [
    '{{A}}{{#unless A}}dev{{/unless}}',
    '{{A}}{{^A}}dev{{/A}}',
    '{{A}}{{^if A}}dev{{/if}}',
    '{{ a }} {{ #unless A }}dev{{ /unless }}',
    '{{#unless A}}dev{{/unless}}{{A}}',
    '{{A}}{{#unless A}}"dev"{{/unless}}',
    '"{{{A}}}{{#unless A}}dev{{/unless}}"',
    '{{#if A}}{{A}}{{/if}}{{#unless A}}dev{{/unless}}',
    '{{A}}{{^A}}{{B}}{{^B}}dev{{/B}}{{/A}}',
  ]) {
    it(`applies as ${yaml} if the variable is unset or empty`, () => {
      const owners = [{}, { A: '' }, { A: 'live' }].map((env) => ownerOf(withOwner(yaml), env));
      expect(owners).to.eql(['dev', 'dev', 'live']);
    });
  }

  for (const [title, file] of Object.entries({
    'another component': `${CACHE}  a: {{A}}{{^A}}dev{{/A}}\n${withOwner('{{A}}')}`,
    'another setting on the same line': '{ host: a, name: {{^A}}dev{{/A}}, options: { owner: {{A}} } }',
    'the next line': `${withOwner('{{A}}')}{{^A}}  db: 1{{/A}}`,
    'another variable': withOwner('{{A}}{{^B}}dev{{/B}}'),
    'a set variable': withOwner('{{A}}{{#A}}dev{{/A}}'),
  })) {
    it(`does not count if it is for ${title}`, () => expect(refusalOf(file)).to.include('needs the variable A'));
  }

  it('works as in the manual', () => {
    const manual = readFileSync(join(__dirname, '../../../docs/command.md'), 'utf8');
    const [, example = ''] = /```yml\n(- descriptor.*?)```/s.exec(manual) ?? [];

    expect(readFile(example)).to.deep.include({ connection: { host: 'localhost' } });
    expect(readFile(example, { REDIS_HOST: 'a' })).to.deep.include({ connection: { host: 'a' } });
  });
});

describe("A section in a container's file", () => {
  const [IF, END] = ['# {{#if A}}\n', '# {{/if}}\n'];
  const [ONE, TWO] = ['  options.owner: one\n', '  options.owner: two\n'];
  for (const [title, file, unset, set] of [
    ['a setting', `${LOCK}{{#if A}}\n${ONE}{{/if}}\n`, undefined, 'one'],
    ['a setting, even from comments', `${LOCK}${IF}${ONE}${END}`, undefined, 'one'],
    ['one of two values', `${LOCK}{{#A}}${ONE}{{/A}}{{! or }}{{^A}}${TWO}{{/A}}`, 'two', 'one'],
    ['one of two locks', `{{#A}}${LOCK}${ONE}{{/A}}{{^A}}${LOCK}${TWO}{{/A}}`, 'two', 'one'],
    ['the value of an anchor', `${CACHE}  a: &a one{{#A}}s{{/A}}\n${withOwner('*a')}`, 'one', 'ones'],
  ] as const) {
    it(`chooses ${title}`, () => expect([ownerOf(file), ownerOf(file, { a: 'false' })]).to.eql([unset, set]));
  }

  for (const [title, file] of Object.entries({
    'the only lock': `${CACHE}{{#if A}}\n${LOCK}${ONE}{{/if}}\n`,
    'the only lock, in two levels': `{{ #if A }}{{#unless B}}${LOCK}${ONE}{{/unless}}{{/if}}`,
    'the only lock, and so wherever its variable recurs': `{{#A}}${LOCK}{{/A}}{{#a}}${ONE}{{/a}}{{^A}}${TWO}{{/A}}`,
    'a lock that a component refers to': `${CACHE}  lock: a:lock:redlock:*:1.0\n{{#A}}${LOCK}${ONE}{{/A}}`,
    'a lock beside one in a comment': `# - descriptor: a:lock:redis:old:1.0\n{{#A}}${LOCK}${ONE}{{/A}}`,
    'a lock in JSON': '[{{#A}}{"descriptor":"a:lock:redis:b:1","host":"a","options.owner":"one"} {{/A}}]',
  })) {
    it(`counts as chosen around ${title}`, () => expect(ownerOf(file, { B: '1' })).to.equal('one'));
  }

  it('may leave anything in another component', () => {
    expect(ownerOf(`${CACHE}  a: "{{#A}}1{{else}}{{B}}{{/A}} {{a.b}}"\n${LOCK}${ONE}`, { A: '1' })).to.equal('one');
  });

  for (const [title, file, cause] of [
    ['is never closed', `${LOCK}{{#if A}}\n{{#B}}{{/B}}`, /line 3 .*never closed/],
    ['is closed twice', `${LOCK}{{#if A}}\n{{/if}}{{/if}}`, /line 4 .*closing tag/],
    ['is closed under another name', `${LOCK}{{#A}}\n{{/B}}`, /line 4 .*closing tag/],
    ['is a loop', `${LOCK}{{#each hunter2}}\n{{/each}}`, /line 3 .*does not know/],
    ['includes a file', withOwner('"{{> hunter2}}"'), /line 3: options.owner .*does not know/],
    ['has an else in a value', withOwner('{{#A}}a{{else}}b{{/A}}'), /line 3: options.owner has {{else}}/],
    ['has an else between settings', `${LOCK}{{#A}}\n${ONE}{{else}}\n${TWO}{{/A}}`, /line 5 has {{else}}/],
    ['needs an unset variable', `${LOCK}{{#B}}\n\n\n{{/B}}{{#A}}  db: {{B}}{{/A}}`, /line 6: db needs/],
    ['is around the lock, which needs its variable', `{{#B}}${withOwner('{{B}}{{^B}}a{{/B}}')}{{/B}}`, /needs/],
    ['leaves neither of two locks', `{{#B}}${LOCK}{{/B}}{{#C}}${LOCK}{{/C}}${CACHE}`, /no Redis lock/],
  ] as const) {
    it(`is refused if it ${title}`, () => expectWording(refusalOf(file, { A: '1' })).to.match(cause));
  }

  for (const [title, file, cause] of [
    ['too many tags', '{{#A}}'.repeat(170_000), /too large/],
    ['deeply nested tags', `${LOCK}${'{{#A}}'.repeat(900)}${'{{/A}}'.repeat(900)}`, /nested too deeply/],
    ['a huge tag', `${LOCK}{{#${' '.repeat(1_000_000)}if ${' '.repeat(10_000)}!}}`, /does not know/],
    ['a huge tag without an end', `{{${' '.repeat(1_000_000)}`, /not valid YAML/],
    ['huge descriptors', `descriptor${' '.repeat(500_000)}${'descriptor:'.repeat(40_000)}`, /not valid YAML/],
  ] as const) {
    it(`is refused quickly in a file with ${title}`, () => {
      const before = process.cpuUsage();
      expect(refusalOf(file, { A: '1' })).to.match(cause);
      expect(process.cpuUsage(before).user / 1000, 'CPU time in ms').to.be.below(2_000);
    });
  }
});

describe('evaluateSections', () => {
  const env = { A: '1', b: 'false', EMPTY: '' };
  const refuse = (problem: string): Error => new RangeError(problem);

  /** A template, and the text that a container makes of it. */
  type Sample = readonly [template: string, text: string];
  const joined = (samples: readonly Sample[]): Sample => [
    samples.map(([template]) => template).join(''),
    samples.map(([, text]) => text).join(''),
  ];
  const name = fc.constantFrom('A', 'a', 'B', 'EMPTY', 'UNSET', 'iffy');
  const form = fc.constantFrom(
    ['{{#if N}}', '{{/if}}', false],
    ['{{ #N }}', '{{ /N }}', false],
    ['{{{#if N}}}', '{{{/if N}}}', false],
    ['{{#unless N}}', '{{/unless}}', true],
    ['{{^N}}', '{{/N}}', true],
    ['{{^if N}}', '{{/if}}', true],
  );
  const { samples } = fc.letrec<{ samples: Sample; section: Sample }>((tie) => ({
    samples: fc
      .array(
        fc.oneof(
          { maxDepth: 4 },
          fc.string({ unit: fc.constantFrom(...'ab: #\n"/^!') }).map((text): Sample => [text, text]),
          fc.constant<Sample>(['{{! note }}', '']),
          tie('section'),
        ),
        { maxLength: 4 },
      )
      .map(joined),
    section: fc.tuple(name, form, tie('samples')).map(([variable, [begin, end, isInverted], [template, text]]) => {
      const isKept = ['A', 'a', 'B'].includes(variable) !== isInverted;
      return [begin.replace('N', variable) + template + end.replace('N', variable), isKept ? text : ''];
    }),
  }));

  it('keeps exactly the chosen text, and knows where each character came from', async () => {
    const property = fc.property(samples, ([template, expected]) => {
      const { text, originOf } = evaluateSections(template, env, refuse);
      const origins = [...text].map((_, offset) => originOf(offset));

      expect(text).to.equal(expected);
      expect(origins.map((origin) => template[origin]).join('')).to.equal(text);
      expect(origins).to.eql([...new Set(origins)].sort((left, right) => left - right));
    });
    await fc.assert(property, { seed: 1, numRuns: 500 });
  });

  it('refuses a template with one tag of a pair too many', async () => {
    const property = fc.property(samples, fc.constantFrom('{{#if A}}', '{{/if}}'), samples, ([left], tag, [right]) => {
      expect(() => evaluateSections(left + tag + right, env, refuse)).to.throw(RangeError);
    });
    await fc.assert(property, { seed: 1 });
  });
});

/** No release can repair code that users have copied, so the manual and the examples leave the signals to the library. */
import { readdirSync } from 'node:fs';
import { join, sep } from 'node:path';
import { expect } from 'chai';
import { blocksOf, pageAt, PAGES, ROOT } from '../../support/pages';

const DOCKER_GRACE_MS = 10_000;
const KUBERNETES_GRACE_MS = 30_000;

/** The demo is left out, because it is not a program to copy. */
const examples = readdirSync(join(ROOT, 'examples'), { recursive: true, encoding: 'utf8' })
  .filter((name) => /\.m?[jt]s$/.test(name) && !name.startsWith('ledger'))
  .map((name) => pageAt(`examples/${name.replaceAll(sep, '/')}`));

const programs = [...PAGES.flatMap(blocksOf), ...examples];
const withDeadline = programs.filter(({ text }) => /\bdeadline: \d/.test(text));

const numbersIn = (text: string, pattern: RegExp): readonly number[] =>
  [...text.matchAll(pattern)].map(([, digits = '']) => Number(digits.replaceAll('_', '')));

describe('The programs of the manual', () => {
  it('install no signal handler of their own', () => {
    // Emitting the event starts the library's own handler.
    const handler = /\.(?:on|once|addListener)\(['"]SIG|(?<!process\.emit\()['"]SIGTERM['"]|\.enableShutdownHooks\(/;

    expect(programs.filter(({ text }) => handler.test(text)).map(({ file }) => file)).to.deep.equal([]);
  });

  it('name their deadline if they are complete services', () => {
    expect(withDeadline.map(({ file }) => file)).to.have.members([
      'docs/one-server.md',
      'examples/one-server/service.mjs',
      'docs/operations.md',
      'docs/jobs.md',
      'docs/jobs.md',
      'examples/recipes/bullmq.mts',
      'examples/recipes/make-up-run.mts',
      'examples/recipes/nestjs.mts',
    ]);
  });

  it('have a deadline after their timeouts, and before the end of the grace period and of any drain', () => {
    for (const { file, text } of withDeadline) {
      const [deadlineMs = NaN] = numbersIn(text, /\bdeadline: ([\d_]+)/g);

      expect(deadlineMs, file).to.be.below(/jobs|make-up-run/.test(file) ? DOCKER_GRACE_MS : KUBERNETES_GRACE_MS);
      for (const timeoutMs of numbersIn(text, /\btimeout: ([\d_]+)/g)) expect(timeoutMs, file).to.be.below(deadlineMs);
      for (const drainMs of numbersIn(text, /\bdrain: ([\d_]+)/g)) expect(drainMs, file).to.be.above(deadlineMs);
    }
  });
});

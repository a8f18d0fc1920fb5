import { expect } from 'chai';
import { permissionChecks } from '../../../lib/protocol/permissions';
import { blocksOf, codeIn, pageAt, PAGES, tableOf } from '../../support/pages';

const QUOTATIONS = PAGES.flatMap(blocksOf).filter(({ quotedFrom }) => quotedFrom !== undefined);

/** Whether a text has these whole lines in a row. The excerpt may have lost some of its indentation. */
function hasExcerpt(text: string, excerpt: string): boolean {
  const indents = new Set(text.match(/^ */gm));
  return [...indents].some((indent) => `\n${text}`.includes(`\n${excerpt.replace(/^(?=.)/gm, indent)}\n`));
}

describe('The quotations in the documentation', () => {
  for (const { file, line, text, quotedFrom = '' } of QUOTATIONS) {
    it(`in ${file}:${line} are identical with ${quotedFrom}`, () => {
      expect(hasExcerpt(pageAt(quotedFrom).text, text)).to.equal(true);
    });
  }

  it('include the example of fencing', () => {
    expect(QUOTATIONS.map(({ quotedFrom }) => quotedFrom)).to.include('examples/fencing/postgres.ts');
  });

  it('include the whole service for one server, and its configuration', () => {
    for (const file of ['examples/one-server/service.mjs', 'examples/one-server/locks.json'])
      expect(QUOTATIONS.find(({ quotedFrom }) => quotedFrom === file)?.text, file).to.equal(
        pageAt(file).text.trimEnd(),
      );
  });

  it('list every alert with its severity', () => {
    const rows = tableOf(PAGES, 'Alert', 'Fires when', 'Severity', 'Runbook');
    const rules = pageAt('examples/prometheus/alerts.yml').text.matchAll(/alert: (\w+)[^]*?severity: (\w+)/g);

    expect(rows.map((row) => [...codeIn(row['Alert'] ?? ''), row['Severity']?.toLowerCase()])).to.deep.equal(
      [...rules].map(([, name, severity]) => [name, severity]),
    );
  });

  it('grant the ACL user exactly the permissions that the library uses', () => {
    const needs = { keyPrefix: '', usesGuard: true, hasProof: true, requiresInfo: false, isNotifying: true };
    const checks = permissionChecks(needs, '');
    const acl = pageAt('examples/redis/users.acl').text;
    const granted = /^user app .*/m.exec(acl)?.[0].match(/(?<= )\+\S+/g);

    // The library does not probe these: ioredis sends HELLO and SELECT, and the scripts work without HDEL and SETRANGE.
    const unprobed = ['+hello', '+select', '+hdel', '+setrange'];
    expect(granted).to.have.members([...checks.map(({ permission }) => permission), ...unprobed]);
  });

  it('are checked by a helper that detects a changed or partial line', () => {
    const text = 'a\n  b\n\n    c\nd\n';

    expect(['a\n  b', 'b\n\n  c', 'd'].filter((excerpt) => !hasExcerpt(text, excerpt))).to.deep.equal([]);
    expect(['a\nb', 'b\n\nc', 'e'].filter((excerpt) => hasExcerpt(text, excerpt))).to.deep.equal([]);
    expect(hasExcerpt('one two\n', 'one')).to.equal(false);
  });
});

import { expect } from 'chai';
import MarkdownIt from 'markdown-it';
import { BENCHMARK, CHANGELOG, CONTRIBUTING, PAGES, RULES } from '../../support/pages';

/** The rendered lines that show a pipe outside of code. The renderer consumes the pipes of an intact table. */
function findBrokenRows(markdown: string): readonly string[] {
  const html = new MarkdownIt({ html: true }).render(markdown);
  return html.replace(/<code[^]*?<\/code>/g, '…').match(/^.*\|.*$/gm) ?? [];
}

/** The rows that were wrapped. They stay in their table, but the renderer makes a row of each line. */
function findWrappedRows(markdown: string): readonly string[] {
  const lines = markdown.split('\n');
  const rows = new MarkdownIt().parse(markdown, {}).filter(({ type }) => type === 'tr_open');
  return rows.flatMap(({ map }) => (map ? lines.slice(...map) : [])).filter((line) => !/^\s*\|.*\|$/.test(line));
}

describe('The rendered tables', () => {
  for (const { file, text } of [...PAGES, BENCHMARK, CHANGELOG, CONTRIBUTING, RULES]) {
    it(`of ${file} have all their rows`, () => {
      expect([...findBrokenRows(text), ...findWrappedRows(text)]).to.deep.equal([]);
    });
  }

  it('are checked by helpers that detect a detached or wrapped row', () => {
    const table = '| a | b |\n| --- | --- |\n';

    expect(findBrokenRows(`${table}\n| c | d |`)).to.deep.equal(['<p>| c | d |</p>']);
    expect(findWrappedRows(`${table}| c |\nd |`)).to.deep.equal(['d |']);
  });
});

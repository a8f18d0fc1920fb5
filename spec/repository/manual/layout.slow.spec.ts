import { expect } from 'chai';
import { check, resolveConfig } from 'prettier';
import { blocksOf, pageAt, PAGES, README } from '../../support/pages';

const PARSERS: Readonly<Record<string, string>> = { ts: 'typescript', js: 'babel', yaml: 'yaml' };

describe('The documentation', () => {
  it('links to every current page from its index, and to the index from the README', () => {
    const index = pageAt('docs/README.md');
    const unlisted = [README.file, index.file];
    const others = PAGES.map(({ file }) => file).filter((file) => !unlisted.includes(file));

    expect(others.filter((file) => !index.text.includes(`](${file.replace('docs/', '')})`))).to.deep.equal([]);
    expect(README.text).to.include(`](${index.file})`);
  });

  // Prettier ignores the pages because it would pad their tables, so their code blocks are checked here.
  it('has formatted code blocks', async () => {
    const options = await resolveConfig(__filename);
    const blocks = PAGES.flatMap(blocksOf).filter(({ language }) => language in PARSERS);
    const verdicts = await Promise.all(
      blocks.map(async ({ file, language, line, text }) => {
        const isFormatted = await check(`${text}\n`, { ...options, parser: PARSERS[language] ?? '' });
        return isFormatted ? [] : [`${file}:${line}`];
      }),
    );

    expect(blocks).to.have.lengthOf.at.least(10);
    expect(verdicts.flat()).to.deep.equal([]);
  });
});

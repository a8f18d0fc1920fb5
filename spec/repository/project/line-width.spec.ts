import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { ROOT } from '../../support/pages';

const MAX_COLUMNS = 120;

function findFiles(folder: string, extension: string): string[] {
  const names = readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' });
  return names.filter((name) => name.endsWith(extension)).map((name) => join(folder, name));
}

/** The places of the lines that are too wide. Markdown cannot wrap the row of a table, or a line of a code block. */
function findWideLines(file: string): string[] {
  let isCode = false;
  const lines = readFileSync(join(ROOT, file), 'utf8').split('\n');
  return lines.flatMap((line, index) => {
    if (/^\s*```/.test(line)) isCode = !isCode;
    return line.length > MAX_COLUMNS && !isCode && !/^\s*\|/.test(line) ? [`${file}:${index + 1}`] : [];
  });
}

describe(`The limit of ${MAX_COLUMNS} columns`, () => {
  const rootPages = readdirSync(ROOT).filter((name) => name.endsWith('.md'));

  for (const [subject, files] of [
    ['the Lua scripts', findFiles('lib', '.lua')],
    ['the pages', [...rootPages, ...['docs', 'lib', 'spec'].flatMap((folder) => findFiles(folder, '.md'))]],
  ] as const) {
    it(`holds for ${subject}`, () => {
      expect(files).not.to.be.empty;
      expect(files.flatMap(findWideLines)).to.deep.equal([]);
    });
  }
});

import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';

/** The root folder of the project. */
export const ROOT = join(__dirname, '../..');

/** One page of the documentation. */
export interface Page {
  /** The path relative to the root folder, with `/` as the separator. */
  readonly file: string;
  readonly text: string;
}

export const pageAt = (file: string): Page => ({ file, text: readFileSync(join(ROOT, file), 'utf8') });

export const README = pageAt('README.md');

export const CHANGELOG = pageAt('CHANGELOG.md');

/** The method of the benchmark. */
export const BENCHMARK = pageAt('spec/bench/README.md');

/** The page for developers of the library. */
export const CONTRIBUTING = pageAt('CONTRIBUTING.md');

/** The tables that say where each rule of the protocol is enforced and tested. */
export const RULES = pageAt('spec/repository/project/auditingMap.md');

/** The README and the whole manual, including the pages for reviewers in docs/internals. */
export const PAGES: readonly Page[] = [
  README,
  ...readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => pageAt(`docs/${name.split(sep).join('/')}`)),
];

/** The pages for users. Specs run their code. */
export const USER_PAGES: readonly Page[] = PAGES.filter(({ file }) => !file.startsWith('docs/internals/'));

/** A fenced block of code. */
export interface Block {
  /** The path of the page that contains the block. */
  readonly file: string;
  readonly language: string;
  readonly text: string;
  /** The line number, in the page, of the first line of code. */
  readonly line: number;
  /** The file that the block is an excerpt of. The page names it in the line before: `<!-- quoted from FILE -->`. */
  readonly quotedFrom?: string;
}

/** Programs that are too long for a page. */
export const EXAMPLES: readonly Block[] = readdirSync(join(ROOT, 'examples', 'recipes')).map((name) => {
  const { file, text } = pageAt(`examples/recipes/${name}`);
  return { file, language: 'ts', text, line: 1 };
});

/** One row of a table, by column. */
export type Row = Readonly<Record<string, string>>;

/** Every fenced block of code, in order. */
export function blocksOf({ file, text }: Page): readonly Block[] {
  const blocks: Block[] = [];
  let open: { language: string; line: number; lines: string[] } | null = null;
  const lines = text.split('\n');
  for (const [index, line] of lines.entries()) {
    const fence = /^```(\S*)$/.exec(line);
    if (open === null) {
      if (fence !== null) open = { language: fence[1] ?? '', line: index + 2, lines: [] };
    } else if (fence === null) {
      open.lines.push(line);
    } else {
      const block = { file, language: open.language, line: open.line, text: open.lines.join('\n') };
      const quotedFrom = /^<!-- quoted from (\S+) -->$/.exec(lines[open.line - 3] ?? '')?.[1];
      blocks.push(quotedFrom === undefined ? block : { ...block, quotedFrom });
      open = null;
    }
  }
  if (open !== null) throw new Error(`the block at ${file}:${open.line} has no end`);
  return blocks;
}

/** The lines of a page outside of code blocks. */
export function proseOf({ text }: Page): readonly string[] {
  let isCode = false;
  return text.split('\n').filter((line) => {
    const isFence = line.startsWith('```');
    if (isFence) isCode = !isCode;
    return !isFence && !isCode;
  });
}

/**
 * The rows of the only table with these columns.
 *
 * @throws Error unless exactly one table has these columns
 */
export function tableOf(pages: readonly Page[], ...columns: readonly string[]): readonly Row[] {
  const found = pages.flatMap((page) => {
    const lines = proseOf(page);
    return lines.flatMap((line, index) => (isSame(cellsOf(line), columns) ? [lines.slice(index + 2)] : []));
  });
  const [rest] = found;
  if (rest === undefined || found.length > 1) {
    throw new Error(`expected one table with the columns ${columns.join(', ')}, but found ${found.length}`);
  }
  const end = rest.findIndex((line) => !line.startsWith('|'));
  return rest
    .slice(0, end < 0 ? rest.length : end)
    .map((line) => Object.fromEntries(cellsOf(line).map((cell, index) => [columns[index] ?? '', cell])));
}

/** The cells of a table row, or an empty list if the line is not a table row. */
export function cellsOf(line: string): readonly string[] {
  if (!line.startsWith('|')) return [];
  const cells = line.split('|').slice(1, -1);
  return cells.map((cell) => cell.trim());
}

/** The texts between backticks. */
export function codeIn(cell: string): readonly string[] {
  return [...cell.matchAll(/`([^`]+)`/g)].map(([, code = '']) => code);
}

/** Whether a row is marked as not implemented yet. */
export function isReserved(row: Row): boolean {
  return Object.values(row).some((cell) => cell.startsWith('reserved: '));
}

/** The source text of the library, except for files whose path starts with `excluded`. */
export function libWithout(excluded: string): string {
  const files = readdirSync(join(ROOT, 'lib'), { recursive: true, encoding: 'utf8' });
  const sources = files.filter((file) => file.endsWith('.ts') && !file.startsWith(excluded));
  return sources.map((file) => readFileSync(join(ROOT, 'lib', file), 'utf8')).join('\n');
}

function isSame(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((text, index) => text === right[index]);
}

/** The order and the titles of the site's pages. They are read from `docs/README.md`, so that the two cannot differ. */
import { readFileSync } from 'node:fs';
import { posix, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Comment, type DocumentReflection, type ProjectReflection } from 'typedoc';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const INDEX = 'docs/README.md';

/** One item of the list in the index, such as "Start", with the pages that it links to. */
export interface Chapter {
  readonly title: string;
  readonly pages: readonly { readonly title: string; readonly document: DocumentReflection }[];
}

/** Turns an absolute path into one that is relative to the root folder, with `/` as the separator. */
export const fromRoot = (path: string): string => relative(ROOT, path).replaceAll(sep, '/');

/** The Markdown file of a page, such as `docs/locks.md`. */
export const fileOf = (page: DocumentReflection): string => fromRoot(page.project.files.getReflectionPath(page) ?? '');

/** Reads the items of the index, which have the form `- **Chapter:** [Title](page.md), [Title](page.md)`. */
export function readChapters(project: ProjectReflection): readonly Chapter[] {
  const index = readFileSync(`${ROOT}/${INDEX}`, 'utf8');
  const chapters = [...index.matchAll(/^- \*\*(.+?):\*\*(.*(?:\r?\n +\S.*)*)/gm)].map(([, title = '', links = '']) => ({
    title,
    pages: [...links.matchAll(/\[([^\]]+)\]\(([^)#]+)/g)].map(([, title = '', target = '']) => {
      const file = posix.join(posix.dirname(INDEX), target);
      const document = project.documents?.find((page) => fileOf(page) === file);
      if (document === undefined) throw new Error(`${INDEX} lists ${file}, which is not a page of the site`);
      return { title, document };
    }),
  }));
  if (chapters.length === 0) throw new Error(`${INDEX} has no item of the form "- **Chapter:** [Title](page.md)"`);
  return chapters;
}

/** Gives each page the title that it has in the index, or else its first heading. TypeDoc would use its file name. */
export function titlePages(project: ProjectReflection): void {
  const listed = readChapters(project).flatMap(({ pages }) => pages);
  for (const page of project.documents ?? []) {
    const heading = /^# (.+)/.exec(Comment.combineDisplayParts(page.content))?.[1];
    page.name = listed.find(({ document }) => document === page)?.title ?? heading ?? page.name;
  }
}

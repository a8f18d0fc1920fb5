import { existsSync, readdirSync } from 'node:fs';
import { join, posix, sep } from 'node:path';
import { expect } from 'chai';
import {
  BENCHMARK,
  CHANGELOG,
  CONTRIBUTING,
  pageAt,
  PAGES,
  proseOf,
  ROOT,
  RULES,
  USER_PAGES,
  type Page,
} from '../../support/pages';

const REPOSITORY = 'https://github.com/pip-services4/pip-services4-redlock-node';

/** Where pages.yml publishes the repository's site. */
const SITE = REPOSITORY.replace(/github\.com\/(.+)\/(.+)/, '$1.github.io/$2/');

/** The outside pages that the manual cites. A spec cannot check them, so each is listed here after it has been read. */
const SOURCES: readonly string[] = ['https://etcd.io/docs/v3.5/learning/api_guarantees/'];

const ALL: readonly Page[] = [...PAGES, CHANGELOG, CONTRIBUTING, BENCHMARK, RULES, ...filesOfLib(/\.md$/)];

function filesOfLib(pattern: RegExp): readonly Page[] {
  const names = readdirSync(join(ROOT, 'lib'), { recursive: true, encoding: 'utf8' });
  return names.filter((name) => pattern.test(name)).map((name) => pageAt(`lib/${name.replaceAll(sep, '/')}`));
}

/** The matches of the first group of a pattern, outside of code blocks. */
function foundOn(page: Page, pattern: RegExp): readonly string[] {
  const prose = proseOf(page).join('\n');
  return [...prose.matchAll(pattern)].map(([, found = '']) => found);
}

/** The targets of the links of a page, inline and by reference. */
function targetsOf(page: Page): readonly string[] {
  return [...foundOn(page, /\]\(([^)]*)\)/g), ...foundOn(page, /^\[[^\]]+\]:\s+(\S+)$/gm)];
}

/** The names of the references that a page uses and defines. */
function namesOf(page: Page): { readonly used: readonly string[]; readonly given: readonly string[] } {
  const used = new Set(foundOn(page, /\]\[([^\]]*)\]/g));
  return { used: [...used], given: foundOn(page, /^\[([^\]]+)\]:/gm) };
}

/** The anchors that GitHub generates for the headings of a page. */
function anchorsOf(page: Page): readonly string[] {
  const headings = proseOf(page).flatMap((line) => /^#+ (.*)$/.exec(line)?.[1] ?? []);
  return headings.map((title) =>
    title
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replace(/ /g, '-'),
  );
}

/** Whether the file that a link points to exists, and also the heading if the link has an anchor. */
function exists(from: Page, target: string): boolean {
  const [path = '', anchor] = target.split('#');
  const file = path === '' ? from.file : posix.join(posix.dirname(from.file), path);
  if (anchor === undefined) return existsSync(join(ROOT, file));
  const page = ALL.find((each) => each.file === file);
  return page !== undefined && anchorsOf(page).includes(anchor);
}

/** The paths of the Markdown files that a source file names. */
function markdownPathsIn({ text }: Page): readonly string[] {
  return text.match(/[\w./-]+\.md\b/g) ?? [];
}

/**
 * Whether a path in a comment leads to a file. A path that starts with the name of a folder may also be relative to `lib` or
 * to the root. A bare name may not, or the project's README would stand in for every missing one.
 */
function existsForComment(from: Page, path: string): boolean {
  const folders = [posix.dirname(from.file), ...(/^[\w-]+\//.test(path) ? ['lib', '.'] : [])];
  return folders.some((folder) => existsSync(join(ROOT, folder, path)));
}

describe('The Markdown files that comments in lib name', () => {
  it('exist', () => {
    const named = filesOfLib(/\.(m?ts|lua)$/).flatMap((from) => markdownPathsIn(from).map((path) => ({ from, path })));
    const missing = named.filter(({ from, path }) => !existsForComment(from, path));

    expect(named).not.to.be.empty;
    expect(missing.map(({ from, path }) => `${from.file}: ${path}`)).to.deep.equal([]);
  });

  it("are not confused with the project's README", () => {
    const script = {
      file: 'lib/protocol/lua/a.lua',
      text: '-- See ../../README.md, `README.md` and protocol/README.md.',
    };
    const missing = markdownPathsIn(script).filter((path) => !existsForComment(script, path));

    expect(missing).to.deep.equal(['../../README.md', 'README.md']);
  });
});

describe('The links in the documentation', () => {
  for (const page of ALL) {
    it(`in ${page.file} point to files and headings that exist`, () => {
      expect(
        targetsOf(page).filter((target) => ![SITE, ...SOURCES].includes(target) && !exists(page, target)),
      ).to.deep.equal([]);
    });
  }

  it('to a doc comment lead to the file that declares the name', () => {
    const links = USER_PAGES.flatMap(({ text }) => [...text.matchAll(/\[`([\w.]+)`\]\(\.\.\/(lib\/\S+\.ts)\)/g)]);
    const wrong = links.filter(([, name = '', file = '']) => {
      const [exported, member] = name.split('.');
      const declaration = `^export \\w+ ${exported}\\b${member === undefined ? '' : `[^]*?^  readonly ${member}\\b`}`;
      return !new RegExp(declaration, 'm').test(pageAt(file).text);
    });

    expect(links).not.to.be.empty;
    expect(wrong.map(([link]) => link)).to.deep.equal([]);
  });

  it('use every defined reference, and define every used one', () => {
    for (const page of ALL) {
      const { used, given } = namesOf(page);
      expect(used, page.file).to.have.members([...given]);
    }
  });

  it('are relative, so that they work in a clone', () => {
    expect(ALL.flatMap(targetsOf).filter((target) => target.startsWith(REPOSITORY))).to.deep.equal([]);
  });

  it('are checked by helpers that find every link and detect broken ones', () => {
    const page = {
      file: 'docs/locks.md',
      text: '# A `b` c\n\n[a](#a-b-c) [b](#b) [c][d]\n\n[d]:\n  #d\n```sh\n# d\n[c](c)\n```\n',
    };

    expect(targetsOf(page)).to.deep.equal(['#a-b-c', '#b', '#d']);
    expect(namesOf(page)).to.deep.equal({ used: ['d'], given: ['d'] });
    expect(anchorsOf(page)).to.deep.equal(['a-b-c']);
    expect(exists(page, 'guarantees.md#terms')).to.equal(true);
    const wrong = ['guarantees.md#term', 'docs/internals/protocol.md', 'nothing.md', 'https://example.com/', '#b'];
    expect(wrong.filter((target) => exists(page, target))).to.deep.equal([]);
  });
});

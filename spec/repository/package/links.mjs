/** Checks that the manual can be read in an installed package, where only the packed files exist. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { demand } from './demand.mjs';

/** Inline links and images, link definitions, and HTML attributes. */
const LINK = /\]\(<?([^\s)>]+)|^\[[^\]^]+\]: +(\S+)|\b(?:href|src|srcset)="([^"]+)"/gm;
const CODE = /^ *```[^]*?^ *```|`[^`\n]*`/gm;
const ABSOLUTE = /^([a-z][\w+.-]*:|\/\/)/i;

/** The paths that a page links to, without anchors. The specs of the manual check those. */
function linkedPaths(page, text) {
  return [...text.replaceAll(CODE, '').matchAll(LINK)]
    .map(([, inline, definition, attribute]) => (inline ?? definition ?? attribute).replace(/[#?].*/, ''))
    .filter((target) => target !== '' && !ABSOLUTE.test(target))
    .map((target) => posix.join(posix.dirname(page), decodeURI(target)).replace(/\/$/, ''));
}

/** Returns each relative link of the packed pages, as the page and the path that it leads to. */
export function readLinks(installed, files) {
  return files
    .filter((file) => file.endsWith('.md'))
    .flatMap((page) => linkedPaths(page, readFileSync(join(installed, page), 'utf8')).map((path) => ({ page, path })));
}

export function checkLinks(links, files) {
  demand(links.length > 0, 'the Markdown files contain no relative link');
  const isPacked = (path) => files.some((file) => file === path || file.startsWith(`${path}/`));
  const broken = links.filter(({ path }) => !isPacked(path)).map(({ page, path }) => `  ${page}: ${path}`);
  demand(broken.length === 0, `these links lead to files that are not in the tarball:\n${broken.join('\n')}`);
}

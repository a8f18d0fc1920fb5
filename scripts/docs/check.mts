/**
 * `npm run docs:check [FOLDER]`: opens the site that `npm run docs` has built in Chromium, searches for a term of the
 * manual, and follows the first result. The search runs in the browser, so a successful build does not show that it works.
 *
 * The browser is `CHROME_BIN`, a path or a command. Without it, the usual commands are looked up on the PATH.
 */
import { existsSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { chromium, type Page } from 'playwright-core';

const TERM = 'quarantine';
const TIMEOUT_MS = 60_000;

function findBrowser(): string {
  const { CHROME_BIN, PATH = '' } = process.env;
  const commands = CHROME_BIN ? [CHROME_BIN] : ['chromium', 'chromium-browser', 'google-chrome'];
  const paths = commands.flatMap((command) => PATH.split(delimiter).map((folder) => resolve(folder, command)));
  const browser = paths.find((path) => existsSync(path));
  if (browser === undefined) {
    throw new Error(`Found no browser (${commands.join(', ')}). Install Chromium, or set CHROME_BIN to its path.`);
  }
  return browser;
}

async function searchAndFollow(page: Page, site: string): Promise<void> {
  await page.goto(site + 'index.html');
  // The search ignores what is typed while it loads its index, and clears this status when it is ready.
  await page.locator('#tsd-search-status:empty').waitFor({ state: 'attached' });
  await page.locator('#tsd-search-trigger').click();
  await page.locator('#tsd-search-input').fill(TERM);

  const results = page.locator('#tsd-search-results a');
  await results.or(page.locator('#tsd-search-status:not(:empty)')).first().waitFor();
  if ((await results.count()) === 0) throw new Error(`The search finds nothing for "${TERM}".`);

  const title = await results.first().innerText();
  await Promise.all([page.waitForEvent('framenavigated'), results.first().click()]);
  await page.waitForLoadState();
  const address = page.url().replace(site, '');
  if (!address.startsWith('docs/')) throw new Error(`The first result, ${address}, is not a page of the manual.`);
  // A section consists of its heading, and of the siblings that follow it up to the next heading. Only headings have ids.
  const id = `@id="${new URL(page.url()).hash.slice(1)}"`;
  const section = page
    .locator(`//*[${id} or not(@id) and preceding-sibling::*[@id][1][${id}]]`)
    .filter({ hasText: TERM });
  if ((await section.count()) === 0) throw new Error(`The first result, ${address}, does not lead to "${TERM}".`);
  console.log(`The search for "${TERM}" leads to "${title}" at ${address}`);
}

const folder = resolve(process.argv[2] ?? 'site');
if (!existsSync(resolve(folder, 'index.html'))) throw new Error(`There is no site in ${folder}. Run "npm run docs".`);

const browser = await chromium.launch({
  executablePath: findBrowser(),
  // Chromium refuses to start as root with its sandbox.
  chromiumSandbox: process.getuid?.() !== 0,
  args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update'],
});
try {
  const page = await browser.newPage();
  page.setDefaultTimeout(TIMEOUT_MS);
  await searchAndFollow(page, `${pathToFileURL(folder).href}/`);
} finally {
  await browser.close();
}

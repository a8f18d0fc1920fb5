/** Turns the fragments of the manual into programs, so that the pages need not repeat the same imports and setup. */
import { expect } from 'chai';
import * as library from '../../../lib';
import { blocksOf, pageAt, type Block } from '../../support/pages';

const PACKAGE = 'pip-services4-redlock-node';

/** Whether a block has a timer or a campaign that runs until SIGTERM, at which the shutdown closes the lock. */
export const runsUntilSignal = ({ text }: Block): boolean =>
  text.includes('shutDownOnSignal(') && /\b(?:setInterval|campaign)\(/.test(text);

/** Returns the part of a recipe that comes before its demonstration. */
export function partBefore(recipe: string, marker: string): string {
  expect(recipe).to.include(marker);
  return recipe.slice(0, recipe.indexOf(marker));
}

/** Replaces a piece of a recipe, and fails if the recipe no longer has it. */
export function replaced(recipe: string, piece: string | RegExp, replacement: string): string {
  const text = recipe.replace(piece, replacement);
  expect(text !== recipe, `the recipe has ${String(piece)}`).to.equal(true);
  return text;
}

/** Returns the first code block of a page that contains `text`. */
export const blockWith = (file: string, text: string): Block =>
  blocksOf(pageAt(file)).find((block) => block.text.includes(text)) ?? expect.fail(`${file} has no block with ${text}`);

/**
 * Adds what a `ts` block takes for granted unless it imports the package itself: the exports that it uses, `sleep`, a
 * stand-in for the reader's `scrapeAs`, and a `lock` that is closed at the end. The additions start on the block's
 * first line, so that compiler errors name the right line.
 *
 * @param port that of the server for the added `lock`
 */
export function completed(block: Block, port = 6381): Block {
  const { language, text } = block;
  if (language !== 'ts' || text.includes(`from '${PACKAGE}'`)) return block;
  const calls = (name: string): boolean => new RegExp(`\\b${name}\\(`).test(text);
  const names = new Set(['RedisLock', ...Object.keys(library).filter(calls)]);
  const head = [
    `import { ${[...names].join(', ')} } from '${PACKAGE}';`,
    calls('sleep') ? "import { setTimeout as sleep } from 'node:timers/promises';" : '',
    calls('scrapeAs') ? "const scrapeAs = async (account = '') => (account ? 'done' : 'no account');" : '',
    text.includes('const lock =') ? '' : `const lock = new RedisLock('redis://127.0.0.1:${port}');`,
  ];
  return { ...block, text: `${head.join(' ')} ${text}\n${runsUntilSignal(block) ? '' : 'await lock.close();'}` };
}

/** Turns the fragments of the manual into programs, so that the pages need not repeat the same imports and setup. */
import * as library from '../../lib';
import type { Block } from './pages';

const PACKAGE = 'pip-services4-redlock-node';

/**
 * Adds what a `ts` block takes for granted unless it imports the package itself: the exports that it uses, `sleep`, and a `lock`
 * that is closed at the end. The additions start on the block's first line, so that compiler errors name the right line.
 */
export function completed(block: Block): Block {
  const { language, text } = block;
  if (language !== 'ts' || text.includes(`from '${PACKAGE}'`)) return block;
  const calls = (name: string): boolean => new RegExp(`\\b${name}\\(`).test(text);
  const names = new Set(['RedisLock', ...Object.keys(library).filter(calls)]);
  const head = [
    `import { ${[...names].join(', ')} } from '${PACKAGE}';`,
    calls('sleep') ? "import { setTimeout as sleep } from 'node:timers/promises';" : '',
    text.includes('const lock =') ? '' : "const lock = new RedisLock('redis://127.0.0.1:6379');",
  ];
  return { ...block, text: `${head.join(' ')} ${text}\nawait lock.close();` };
}

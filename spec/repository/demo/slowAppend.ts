/** Loaded into the demo's processes. It delays the first append of one worker by twice the TTL, between its read and its write. */
import fs from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { TTL_MS } from '../../../examples/ledger/lockFile';
import { blockEventLoop } from '../../support/block';

const { rename } = fs;

async function renameSlowly(...args: Parameters<typeof rename>): Promise<void> {
  fs.rename = rename;
  console.error('slow append');
  if (process.env['SLOW_APPEND'] === 'waiting') await sleep(2 * TTL_MS);
  else blockEventLoop(2 * TTL_MS);
  await rename(...args);
}

if (process.argv.includes('worker-1')) fs.rename = renameSlowly;

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { ConfigFile } from '../../../lib/cli/configFile';
import { UsageError } from '../../../lib/cli/exitCodes';

/** The first two lines of a lock in a container's file, and the first line of another component. */
export const LOCK = '- descriptor: a:lock:redlock:default:1.0\n  connection: redis://a\n';
export const CACHE = '- descriptor: a:cache:redis:default:1.0\n';

/** Returns the settings that `redlock --config` reads from a file with this content. */
export function readFile(content: string | Uint8Array, env: NodeJS.ProcessEnv = {}): unknown {
  const folder = mkdtempSync(join(tmpdir(), 'redlock-config-'));
  try {
    writeFileSync(join(folder, 'config'), content);
    return new ConfigFile(join(folder, 'config'), env).read();
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Returns why the file is refused, without its folder, and checks that this does not reveal the password `hunter2`. */
export function refusalOf(content: string | Uint8Array, env: NodeJS.ProcessEnv = {}): string {
  try {
    readFile(content, env);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    expect(error.message).not.to.include('hunter2');
    return error.message.replace(/\/\S*\/(?=config)/, '');
  }
  return expect.fail('the file was accepted');
}

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const ROOT = join(__dirname, '../../..');

/** A one-line bug, and the test that must catch it. Paths are relative to the root of the project. */
export interface Mutant {
  /** What the library does wrong with this bug. */
  readonly bug: string;
  readonly file: string;
  /** The text to replace. It must occur exactly once, or an edit could silently move the bug or remove it. */
  readonly text: string;
  readonly replacement: string;
  readonly spec: string;
  /** The file from which the spec takes the test, if that is a row of a script's table. */
  readonly table?: string;
  /** The title of the test, or a part of it, as it is written in the spec file or the table. */
  readonly title: string;
}

/** Unlike `String.replace`, this gives `$` no special meaning. */
export function mutate(source: string, { text, replacement }: Mutant): string {
  return source.split(text).join(replacement);
}

/** Says how a mutant no longer fits the source or the specs. Returns null if it does fit. */
export function findMismatch({ file, text, spec, table = spec, title }: Mutant): string | null {
  const missing = [file, spec, table].find((path) => !existsSync(join(ROOT, path)));
  if (missing !== undefined) return `${missing} does not exist`;
  const count = readFileSync(join(ROOT, file), 'utf8').split(text).length - 1;
  if (count !== 1) return `${file} must contain this once, not ${count} times: ${text}`;
  return readFileSync(join(ROOT, table), 'utf8').includes(title) ? null : `${table} has no test "${title}"`;
}

/** Injects a deliberate fault into the Lua sources, and rebuilds the scripts in memory. */
import { join } from 'node:path';
import { LUA } from '../../lib/protocol/scripts.generated';
import { buildScripts, readLuaFiles } from '../../scripts/luaBuilder';

const FILES = readLuaFiles(join(__dirname, '..', '..'));

/**
 * Returns a function that maps the source of each script of the library to its faulty version.
 *
 * @param path a file within `lib/protocol/lua`
 * @throws Error unless the text occurs exactly once. Otherwise an edit could silently disable or widen the fault.
 */
export function patchLua(path: string, text: string, replacement: string): (source: string) => string {
  const parts = FILES.get(path)?.split(text) ?? [''];
  if (parts.length !== 2) throw new Error(`${path} must contain this once, not ${parts.length - 1} times: ${text}`);

  // Most processes that import the faults use none of them, so the build waits for the first call.
  let faultySources: ReadonlyMap<string, string | undefined> | null = null;
  const build = (): ReadonlyMap<string, string | undefined> => {
    const scripts = buildScripts(new Map(FILES).set(path, parts.join(replacement)));
    return new Map(Object.entries(LUA).map(([name, source]) => [source, scripts.get(name)]));
  };
  return (source) => (faultySources ??= build()).get(source) ?? source;
}

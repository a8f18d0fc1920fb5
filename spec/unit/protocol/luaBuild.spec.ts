import { expect } from 'chai';
import { buildScripts } from '../../../scripts/luaBuilder';

/** Builds `main.lua` with the given includes, and returns its source on one line. */
function build(main: string, includes: Readonly<Record<string, string>> = {}): string | undefined {
  const libraries = Object.entries(includes).map(([name, source]) => [`lib/${name}.lua`, source] as const);
  return buildScripts(new Map([['main.lua', main], ...libraries]))
    .get('main')
    ?.replace(/\s+/g, ' ');
}

describe('The Lua build', () => {
  it('inlines constants and removes comments', () => {
    expect(build('-- A comment.\nreturn { GUARD_KEY, SECRET_LENGTH }')).to.equal("return { 'redlock:guard', 36 }");
  });

  it('expands an include once in a block and the blocks within it', () => {
    const main = "include('a') include('a') if x then include('a') end";

    expect(build(main, { a: 'local x = 1' })).to.equal('local x = 1 if x then end');
  });

  it('expands an include again in a block that cannot see the first one', () => {
    const main = "if KEYS then include('a') else include('a') end";

    expect(build(main, { a: 'local x = 1' })).to.equal('if KEYS then local x = 1 else local x = 1 end');
  });

  it('removes the functions that a script does not reach', () => {
    const functions = 'local function a() end local function b() a() end local function c() end';

    expect(build(`${functions} return c()`)).to.equal('local function c() end return c()');
    expect(build(`${functions} return b()`)).to.equal('local function a() end local function b() a() end return b()');
  });

  it('keeps a function that is called after a nested block has defined another with the same name', () => {
    const main = 'local function a() end do local function a() end a() end return a()';

    expect(build(main)).to.equal(main);
  });

  for (const [mistake, main, message] of [
    ['an undefined global', 'return missing', 'main.lua: undefined global missing'],
    ['an undefined constant', 'return NO_SUCH_LIMIT', 'main.lua: undefined global NO_SUCH_LIMIT'],
    ['an assignment without `local`', 'count = 1', 'main.lua: undefined global count'],
    ['a use outside the block of its include', "do include('a') end return x", 'main.lua: undefined global x'],
    ['a missing include', "include('b')", 'lib/b.lua'],
    ['a syntax error', 'return (', 'main.lua'],
  ] as const) {
    it(`fails for ${mistake}`, () => {
      expect(() => build(main, { a: 'local x = 1' })).to.throw(message);
    });
  }
});

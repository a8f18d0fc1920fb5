import { expect } from 'chai';
import { readLuaFiles } from '../../../scripts/luaBuilder';
import { generateMutants } from './lua/generateMutants';
import { HARMLESS } from './lua/harmless';
import { ROOT } from './Mutant';

describe('The generated mutants of a Lua file', () => {
  for (const [title, source, expected] of [
    ['reverse an order', 'x = (a + 1) <= b', ['x = (((a + 1)) >= (b))']],
    ['negate an equality', "x = a == '=='", ["x = ((a) ~= ('=='))"]],
    [
      'swap and with or, and keep the grouping',
      'x = a and b or c',
      ['x = ((a and b) and (c))', 'x = ((a) or (b)) or c'],
    ],
    ['drop a write once', "redis.call('del', key)", ['']],
    ['drop a call whose result is unused', 'dequeue(key)', ['']],
    ['let a dropped write seem to succeed', "x = redis.pcall('set', key, 1)", ["x = ({ ok = 'OK' })"]],
    ['drop a computed command', 'x = redis.call(unpack(write))', ['x = (1)']],
    ['leave reads, includes and comments alone', "include('a') x = redis.call('get', key) -- a < b", []],
  ] as const) {
    it(title, () => {
      expect(generateMutants(new Map([['a.lua', source]])).map((mutant) => mutant.source)).to.eql(expected);
    });
  }

  it('contain each harmless change exactly once, so that its reason excuses no other', () => {
    const generated = generateMutants(readLuaFiles(ROOT)).map(({ path, change }) => `${path}: ${change}`);
    const listed = Object.entries(HARMLESS).flatMap(([path, reasons]) =>
      Object.keys(reasons).map((change) => `${path}: ${change}`),
    );

    expect(generated.filter((name) => listed.includes(name))).to.have.members(listed);
  });
});

import { join } from 'node:path';
import { expect } from 'chai';
import ts from 'typescript';
import * as library from '../../../lib';
import { codeIn, PAGES, ROOT, tableOf } from '../../support/pages';

const PAGE = PAGES.find(({ file }) => file === 'docs/api.md')?.text ?? '';

describe('The index of the API', () => {
  let checker: ts.TypeChecker;
  let exported: readonly ts.Symbol[];

  before('read the exported types', () => {
    const entry = join(ROOT, 'lib', 'index.ts');
    const program = ts.createProgram([entry], { lib: ['lib.es5.d.ts'], module: ts.ModuleKind.NodeNext });
    checker = program.getTypeChecker();
    const source = program.getSourceFile(entry) ?? expect.fail('the entry point is missing');
    exported = checker.getExportsOfModule(checker.getSymbolAtLocation(source) ?? expect.fail('nothing is exported'));
  });

  /** The names of the members of an exported class or interface that users can see. */
  function publicMembersOf(typeName: string): readonly string[] {
    const alias = exported.find(({ name }) => name === typeName) ?? expect.fail(`${typeName} is not exported`);
    const isPublic = (member: ts.Symbol): boolean =>
      /^[a-z]/.test(member.name) &&
      !member.getJsDocTags().some(({ name }) => name === 'internal') &&
      (member.declarations ?? []).every(
        (declaration) =>
          (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier) === 0,
      );
    const members = checker.getDeclaredTypeOfSymbol(checker.getAliasedSymbol(alias)).getProperties();
    return members.filter(isPublic).map(({ name }) => name);
  }

  for (const [typeName, variable] of Object.entries({ RedisLock: 'lock', Locker: 'locker', Lease: 'lease' })) {
    it(`lists exactly the public members of ${typeName}`, () => {
      const named = codeIn(PAGE).flatMap((code) => new RegExp(`^${variable}\\.(\\w+)$`).exec(code)?.[1] ?? []);

      expect([...new Set(named)]).to.have.members([...publicMembersOf(typeName)]);
    });
  }

  it('lists exactly the options of a mutex', () => {
    const options = tableOf(PAGES, 'Option', 'Default', 'Meaning').flatMap((row) => codeIn(row['Option'] ?? ''));

    expect(options).to.have.members([...publicMembersOf('MutexOptions')]);
  });

  for (const [call, typeName] of [
    ['lease.release()', 'ReleaseOutcome'],
    ['lock.getStatus()', 'LockStatus'],
  ] as const) {
    it(`lists exactly the fields that ${call} returns`, () => {
      const row = tableOf(PAGES, 'Call', 'Result').find((each) => each['Call'] === `\`${call}\``);
      const [fields = ''] = codeIn(row?.['Result'] ?? '');

      expect(fields.match(/\w+/g)).to.have.members([...publicMembersOf(typeName)]);
    });
  }

  it('mentions every exported value', () => {
    const isMentioned = (name: string): boolean => new RegExp(`\`${name}\\b`).test(PAGE);

    expect(Object.keys(library).filter((name) => !isMentioned(name))).to.deep.equal([]);
  });
});

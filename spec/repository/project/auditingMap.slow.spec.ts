/** Keeps the auditor's map true when files, functions or deliberate faults are renamed. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import ts from 'typescript';
import { CHANGED_RULES } from '../../verification/model/cases';
import { DELIBERATE_FAULTS } from '../../simulation/deliberateFaults';
import { pageAt, ROOT, RULES } from '../../support/pages';

const LIB = join(ROOT, 'lib');
const MAP = [pageAt('docs/internals/auditing.md').text, RULES.text].join('\n');

function matchesIn(text: string, pattern: RegExp): readonly string[] {
  return [...text.matchAll(pattern)].map(([, match = '']) => match);
}

/** The quoted names that follow a label, as in `Fault: "one", "another"`. */
function evidence(label: string): readonly string[] {
  const lists = matchesIn(MAP, new RegExp(`${label}: ((?:"[^"]+"(?:, )?)+)`, 'g'));
  return lists.flatMap((list) => matchesIn(list, /"([^"]+)"/g));
}

/** The top-level functions of a module, and the methods of its classes in the form `Class.method`. */
function functionsOfModule(source: string): readonly string[] {
  const file = ts.createSourceFile('module.ts', source, ts.ScriptTarget.Latest);
  return file.statements.flatMap((statement) => {
    if (ts.isFunctionDeclaration(statement)) return statement.name?.text ?? [];
    if (ts.isVariableStatement(statement)) {
      return statement.declarationList.declarations.flatMap(({ name, initializer }) =>
        initializer && ts.isArrowFunction(initializer) ? name.getText(file) : [],
      );
    }
    if (!ts.isClassDeclaration(statement)) return [];
    return statement.members.flatMap(({ name }) => (name ? `${statement.name?.text}.${name.getText(file)}` : []));
  });
}

function functionsOfLibrary(): readonly string[] {
  return readdirSync(LIB, { recursive: true, encoding: 'utf8' }).flatMap((file) => {
    if (file.endsWith('.ts')) return functionsOfModule(readFileSync(join(LIB, file), 'utf8'));
    return file.endsWith('.lua') ? matchesIn(readFileSync(join(LIB, file), 'utf8'), /^local function (\w+)/gm) : [];
  });
}

function expectAllKnown(named: readonly string[], isKnown: (name: string) => boolean): void {
  expect(named).not.to.be.empty;
  expect(named.filter((name) => !isKnown(name))).to.deep.equal([]);
}

describe("The auditor's map", () => {
  const code = matchesIn(MAP, /`([^`]+)`/g).filter((text) => !text.startsWith('npm '));

  it('names only files that exist', () => {
    const paths = code.filter((text) => text.includes('/'));

    expectAllKnown(paths, (path) => existsSync(join(ROOT, path)));
  });

  it('names only functions that exist', () => {
    const functions = new Set(functionsOfLibrary());
    const named = code.filter((text) => !text.includes('/'));

    expectAllKnown(named, (name) => functions.has(name));
  });

  it('names only deliberate faults that exist', () => {
    expectAllKnown(evidence('Fault'), (name) => DELIBERATE_FAULTS.some((fault) => fault.name === name));
  });

  it('names only searches of the models that remove a rule', () => {
    // Some searches have the name of their model appended, in parentheses.
    const searches = new Set(CHANGED_RULES.map(({ name }) => name.replace(/ \(.*\)$/, '')));

    expectAllKnown(evidence('Model'), (name) => searches.has(name));
  });
});

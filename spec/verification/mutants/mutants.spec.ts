import { expect } from 'chai';
import { findMismatch, type Mutant } from './Mutant';
import { MUTANTS } from './mutants';
import { judge } from './verdict';
import type { Report, TestResult } from './Workspace';

describe('The bugs of `npm run check:mutants`', () => {
  for (const [title, change] of [
    ['text is gone', { text: 'no such text' }],
    ['text is ambiguous', { text: 'const' }],
    ['spec file is gone', { spec: 'spec/no-such.spec.ts' }],
    ['test is gone', { title: 'no such test' }],
  ] as const) {
    it(`are reported if their ${title}`, () => {
      expect(findMismatch({ ...(MUTANTS[0] as Mutant), ...change })).to.be.a('string');
    });
  }
});

describe('A planted bug', () => {
  const reportOf = (err: TestResult['err'], fullTitle = 'A lock expires'): Report => {
    const tests = [{ fullTitle, err }];
    return { tests, failures: err.message === undefined ? [] : tests };
  };
  const passed = reportOf({});
  const failed = reportOf({ message: 'expected 1 to equal 2' });
  const notRun: Report = { tests: [], failures: [] };

  for (const [title, clean, mutated, kind] of [
    ['its test fails only with the bug', passed, failed, 'caught'],
    ['its test passes with the bug', passed, passed, 'survived'],
    ['its test also fails without the bug', failed, failed, 'unclear'],
    ['only another test has run without the bug', reportOf({}, 'A lock is released'), failed, 'unclear'],
    ['it keeps the spec from loading', passed, notRun, 'unclear'],
    ['it makes only a hook fail', passed, { ...failed, tests: [] }, 'unclear'],
    ["it leads to Mocha's timeout", passed, reportOf({ message: 'Timeout', code: 'ERR_MOCHA_TIMEOUT' }), 'unclear'],
  ] as const) {
    it(`is ${kind} if ${title}`, () => {
      expect(judge({ title: 'expires' }, clean, mutated).kind).to.equal(kind);
    });
  }
});

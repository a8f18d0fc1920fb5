/** Exhaustive searches of small models of the protocol. See docs/internals/verification.md. */
import { expect } from 'chai';
import type { Case } from './Case';
import { CHANGED_RULES, KNOWN_LIMITS, SMALL_CASES } from './cases';

/** Far more states than any of these searches has. */
const MAX_STATES = 1_000_000;

function expectNoViolation({ name, run }: Case): void {
  it(`keeps its guarantees with ${name}`, () => {
    const { violation, isComplete } = run(MAX_STATES);
    expect(violation?.trace.join('\n') ?? '', violation?.property).to.equal('');
    expect(isComplete).to.equal(true);
  });
}

function expectViolation({ name, expected, run }: Case): void {
  it(`breaks a guarantee if ${name}: ${expected}`, () => {
    const { violation } = run(MAX_STATES);
    expect(violation?.property).to.equal(expected);
    expect(violation?.trace).to.not.include('');
  });
}

describe('The protocol, in an exhaustive search of a small model,', function () {
  this.timeout(300_000);

  SMALL_CASES.forEach(expectNoViolation);
  CHANGED_RULES.forEach(expectViolation);

  describe('at a known limit,', () => {
    for (const { violation, prevention } of KNOWN_LIMITS) {
      expectViolation(violation);
      expectNoViolation(prevention);
    }
  });
});

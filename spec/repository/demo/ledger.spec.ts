import { expect } from 'chai';
import { checkLedger, type Defect } from '../../../examples/ledger/ledger';
import { isGood, report, type Outcome } from '../../../examples/ledger/report';

describe('the ledger check', () => {
  const assignment = { workers: ['ann', 'bob'], lines: 3 };
  const complete = ['1 ann 1', '2 bob 1', '3 bob 2', '4 ann 2', '5 ann 3', '6 bob 3'];
  const defects = (lines: readonly string[], end = '\n') => checkLedger(lines.join('\n') + end, assignment).defects;
  const planted = (lineNumber: number, ...lines: readonly string[]) =>
    defects(complete.toSpliced(lineNumber - 1, 1, ...lines));

  it('finds no defect in a complete ledger', () => {
    expect(checkLedger(`${complete.join('\n')}\n`, assignment)).to.eql({ lines: 6, defects: [] });
  });

  it('finds a lost line and the gap in the numbering', () => {
    expect(planted(3)).to.eql([
      { kind: 'misnumbered', position: 3 },
      { kind: 'lost', worker: 'bob', line: 2 },
    ] satisfies Defect[]);
  });

  it('finds an overwritten line even if the numbering has no gap', () => {
    expect(defects(['1 ann 1', '2 bob 1', '3 ann 2', '4 ann 3', '5 bob 3'])).to.eql([
      { kind: 'lost', worker: 'bob', line: 2 },
    ] satisfies Defect[]);
  });

  it('reports every line of an empty ledger as lost', () => {
    const verdict = checkLedger('', assignment);
    expect(verdict.lines).to.equal(0);
    expect(verdict.defects.map(({ kind }) => kind)).to.eql(Array(6).fill('lost'));
  });

  it('finds two swapped lines', () => {
    const swapped = ['1 ann 1', '3 bob 2', '2 bob 1', ...complete.slice(3)];
    expect(defects(swapped)).to.eql([
      { kind: 'misnumbered', position: 2 },
      { kind: 'misnumbered', position: 3 },
      { kind: 'overtaken', position: 3 },
      { kind: 'misnumbered', position: 4 },
    ] satisfies Defect[]);
  });

  it('finds swapped lines of one worker even if the numbering is in order', () => {
    const swapped = ['1 ann 1', '2 bob 2', '3 bob 1', ...complete.slice(3)];
    expect(defects(swapped)).to.eql([{ kind: 'overtaken', position: 3 }] satisfies Defect[]);
  });

  it('finds a duplicate line, with the same number or the next one', () => {
    expect(planted(6, '6 bob 3', '6 bob 3')).to.eql([
      { kind: 'misnumbered', position: 7 },
      { kind: 'duplicate', position: 7, worker: 'bob', line: 3 },
    ] satisfies Defect[]);
    expect(planted(6, '6 bob 3', '7 bob 3')).to.eql([
      { kind: 'duplicate', position: 7, worker: 'bob', line: 3 },
    ] satisfies Defect[]);
  });

  it('finds lines that no worker was supposed to write', () => {
    for (const text of ['7 eve 1', '7 ann 4', '7 ann 0', 'gibberish', '']) {
      expect(planted(6, '6 bob 3', text)).to.eql([{ kind: 'foreign', position: 7, text }] satisfies Defect[]);
    }
  });

  it('reads a last line without a line break', () => {
    expect(defects(complete, '')).to.eql([]);
    expect(defects(complete.with(5, '6 bob'), '')).to.eql([
      { kind: 'foreign', position: 6, text: '6 bob' },
      { kind: 'lost', worker: 'bob', line: 3 },
    ] satisfies Defect[]);
  });
});

describe("the ledger demo's report", () => {
  const good: Outcome = {
    withLock: true,
    assignment: { workers: ['ann', 'bob'], lines: 50 },
    verdict: { lines: 100, defects: [] },
    waitsMs: Array.from({ length: 101 }, (_, index) => 101 - index),
    unconfirmedReleases: 0,
    masters: [],
    failures: [],
    durationMs: 1234,
  };
  const outcomeWith = (changes: Partial<Outcome>): Outcome => ({ ...good, ...changes });

  it('shows the line count, the wait percentiles and the duration', () => {
    const text = report(good);
    expect(isGood(good)).to.equal(true);
    expect(text).to.contain('100 of 100');
    expect(text).to.contain('median 51.0 ms, p99 100.0 ms, longest 101.0 ms\n');
    expect(text).to.contain('1.2 s for the lines');
  });

  it('fails if a single line is lost', () => {
    const defects: Defect[] = [{ kind: 'lost', worker: 'ann', line: 7 }];
    const bad = outcomeWith({ verdict: { lines: 99, defects } });
    expect(isGood(bad)).to.equal(false);
    expect(report(bad)).to.contain('FAILED: 1 of 100 lines are missing.');
  });

  it('fails if all lines are present but out of order', () => {
    const defects: Defect[] = [
      { kind: 'misnumbered', position: 2 },
      { kind: 'misnumbered', position: 3 },
      { kind: 'overtaken', position: 3 },
    ];
    const bad = outcomeWith({ verdict: { lines: 100, defects } });
    expect(isGood(bad)).to.equal(false);
    expect(report(bad)).to.contain('broken: 2 misnumbered, 1 overtaken\n');
    expect(report(bad)).to.contain('FAILED: every line is there, but the ledger is not in order.');
  });

  it('fails if a worker failed, even if the ledger is complete', () => {
    const bad = outcomeWith({ failures: ['bob: ended by SIGKILL'] });
    expect(isGood(bad)).to.equal(false);
    expect(report(bad)).to.contain('FAILED: something went wrong, and 0 of 100 lines are missing.');
  });
});

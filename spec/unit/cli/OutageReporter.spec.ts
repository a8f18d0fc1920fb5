import { expect } from 'chai';
import { useFakeTimers, type SinonFakeTimers } from 'sinon';
import { OutageReporter } from '../../../lib/cli/OutageReporter';
import { MasterError } from '../../../lib/protocol/errors';

describe('The report of an outage in redlock run', () => {
  let time: SinonFakeTimers;
  let reports: string[];
  let reporter: OutageReporter;

  function fail(reason: string): void {
    const vote = { kind: 'none', error: new MasterError('a:1', 'unreachable', reason) } as const;
    reporter.onAttempt({ kind: 'no-quorum', masterVotes: [{ address: 'a:1', vote }] });
  }
  const findBusy = (): void => reporter.onAttempt({ kind: 'taken', masterVotes: [] });

  beforeEach(() => {
    time = useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    reports = [];
    reporter = new OutageReporter('job', (message) => reports.push(message));
  });
  afterEach(() => time.restore());

  it('comes 35 s after the start, however long connecting took, with the latest reason', () => {
    time.tick(30_000);
    fail('first');
    fail('latest');
    time.tick(4_999);
    expect(reports).to.eql([]);
    time.tick(1);

    expect(reports.join()).to.include('"job"').and.include('a:1').and.include('latest');
  });

  it('comes once for each lasting outage, and not for a brief one or a busy lock', () => {
    for (const seconds of [30, 100, 30, 100]) {
      for (let count = 0; count < seconds; count += 1) {
        fail(`outage of ${seconds} s`);
        time.tick(1_000);
      }
      findBusy();
      time.tick(100_000);
    }

    expect(reports.map((report) => report.includes(' 100 s'))).to.eql([true, true]);
  });

  it('does not come after the wait has ended', () => {
    reporter.stop();
    time.tick(100_000);
    fail('run marker');
    time.tick(100_000);

    expect(reports).to.eql([]);
  });
});

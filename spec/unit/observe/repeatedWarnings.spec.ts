import { expect } from 'chai';
import { restore, type SinonFakeTimers, type SinonSpy, spy, stub, useFakeTimers } from 'sinon';
import { Observer } from '../../../lib/observe/Observer';
import { WarningHistory } from '../../../lib/observe/WarningHistory';

describe('An observer that collects its logged warnings', () => {
  it('counts a repeated failure, but logs it only if the master has been back', () => {
    const [warn, increment] = [spy(), spy()];
    const observer = new Observer(null, null, { logger: { warn }, counters: { increment } });
    observer.suppressRepetitions(new WarningHistory());
    for (const isBack of [false, false, true]) {
      observer.emit({ kind: 'master-ready', label: 'a', isBack });
      increment.resetHistory();
      observer.emit({ kind: 'master-unavailable', label: 'a', fault: 'timeout', message: 'no reply' });

      expect([warn.callCount, increment.called]).to.deep.equal([isBack ? 2 : 1, true]);
    }
  });
});

describe('A repeated warning', () => {
  let clock: SinonFakeTimers;
  beforeEach(() => void (clock = useFakeTimers({ toFake: ['performance'] })));
  afterEach(() => restore());

  const observe = (): { observer: Observer; warn: SinonSpy } => {
    const warn = spy();
    return { observer: new Observer(null, null, { logger: { warn }, counters: null }), warn };
  };

  it('is logged again after its quiet period, however often it has occurred meanwhile', () => {
    const { observer, warn } = observe();
    for (let second = 0; second < 25; second++) {
      observer.warnOnce(`second ${second}`, 'recurring', null, { quietMs: 9_500 });
      observer.warnOnce(`only ${second}`, 'standing');
      clock.tick(1_000);
    }

    expect(warn.args.flat()).to.deep.equal(['second 0', 'only 0', 'second 10', 'second 20']);
  });

  it('is forgotten after a thousand other causes, beginning with the one that was logged longest ago', () => {
    const { observer, warn } = observe();
    const warnOf = (cause: number): void => observer.warnOnce(String(cause), undefined, null, { quietMs: 1_000 });
    warnOf(0);
    clock.tick(2_000);
    for (let cause = 1; cause < 1_000; cause++) warnOf(cause);
    [0, 1_000].forEach(warnOf);
    warn.resetHistory();
    [0, 2, 1].forEach(warnOf);

    expect(warn.args.flat()).to.deep.equal(['1']);
  });

  it('about a lost lock is printed once a minute if there is no logger', () => {
    const emitWarning = stub(process, 'emitWarning');
    const observer = new Observer(null, null, { logger: null, counters: null });
    const counts = [0, 59_000, 2_000].map((passedMs) => {
      clock.tick(passedMs);
      observer.emit({ kind: 'gone', context: null, key: 'key', how: 'expired' });
      return emitWarning.callCount;
    });

    expect(counts).to.deep.equal([1, 1, 2]);
  });
});

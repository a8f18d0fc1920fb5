import { expect } from 'chai';
import { type SinonFakeTimers, spy, useFakeTimers } from 'sinon';
import { SlowMasters } from '../../../../lib/quorum/health/SlowMasters';

const OPTIONS = { nodeTimeoutMs: 500, slowTimeoutMs: 2_000 };

/** When a command was sent, and when its reply was read. A reply is overdue after 500 ms, unless this says otherwise. */
type Reply = readonly [sentMs: number, readMs: number, wasOverdue?: boolean];

const FIRST: Reply = [0, 600];
const SLOW: readonly Reply[] = [FIRST, [600, 1_200]];

describe('SlowMasters', () => {
  const master = { label: 'a', canVote: true };
  let clock: SinonFakeTimers;
  let warnings: string[];
  const probe = spy();
  beforeEach(() => {
    clock = useFakeTimers({ toFake: ['performance', 'setTimeout', 'clearTimeout'] });
    warnings = [];
    probe.resetHistory();
  });
  afterEach(() => clock.restore());

  /** @param others whether each of the other masters can vote. They all answer promptly */
  function after(replies: readonly Reply[], others: readonly boolean[] = [], quorum = 1): SlowMasters {
    const masters = [master, ...others.map((canVote) => ({ label: 'other', canVote }))];
    const owner = { observer: { warnOnce: (message: string) => void warnings.push(message) }, probeWrites: probe };
    const slowMasters = new SlowMasters(masters, quorum, OPTIONS, owner);
    for (const [sentMs, readMs, wasOverdue = readMs - sentMs > 500] of replies) {
      clock.tick(readMs - performance.now());
      slowMasters.onReply(master, readMs - sentMs, wasOverdue);
    }
    return slowMasters;
  }

  const histories: readonly (readonly [name: string, replies: readonly Reply[], timeoutMs: number])[] = [
    ['two overdue replies in a row', SLOW, 2_000],
    ['two such replies to a process that rarely sends anything', [FIRST, [9_000, 9_600]], 2_000],
    ['two such replies with a delayed one between them', [FIRST, [600, 900], [900, 1_500]], 2_000],
    ['two stalls with hardly a gap', [FIRST, [600, 601], [700, 1_300]], 2_000],
    ['two stalls with a gap', [FIRST, [600, 601], [701, 1_300]], 500],
    ['one stall that has delayed two commands', [FIRST, [50, 600]], 500],
    ['a stall and a reply that this process has read late', [FIRST, [600, 1_200, false]], 500],
    ['a stall long after another', [FIRST, [600, 601], [5_000, 5_001], [5_001, 5_600]], 500],
    ['prompt replies for 2 s', [...SLOW, [3_199, 3_200]], 2_000],
    ['prompt replies for longer', [...SLOW, [1_200, 1_201], [3_200, 3_201]], 500],
    ['a prompt reply soon after a delayed one', [...SLOW, [4_000, 4_250], [5_000, 5_001]], 2_000],
  ];
  for (const [name, replies, timeoutMs] of histories) {
    it(`gives the only master ${timeoutMs} ms after ${name}`, () => {
      expect(after(replies).timeoutMsOf(master)).to.equal(timeoutMs);
    });
  }

  for (const [name, others, quorum, isAwaited] of [
    ['the others form a quorum', [true, true], 2, false],
    ['one of the others cannot vote', [true, false], 2, true],
    ['the quorum needs every master', [true, true], 3, true],
  ] as const) {
    it(`${isAwaited ? 'waits for' : 'neither waits for nor warns of'} a slow master if ${name}`, () => {
      const { areAwaited, longestTimeoutMs } = after(SLOW, others, quorum);

      expect([areAwaited, longestTimeoutMs, warnings.length]).to.deep.equal(
        isAwaited ? [true, 2_000, 1] : [false, 500, 0],
      );
    });
  }

  it('quotes no prompt reply in a warning', () => {
    after([...SLOW, [1_200, 1_201]]);
    expect(warnings).to.have.length(1);
  });

  it('sends one probe for all the late replies of three minutes', () => {
    after([...SLOW, [1_200, 1_800]]);
    clock.tick(3_600_000);
    expect(probe.callCount).to.equal(1);
  });

  it('sends no probe once the master is prompt again', () => {
    after([...SLOW, [5_000, 5_001]]);
    clock.runAll();
    expect(probe.callCount).to.equal(0);
  });

  it('leaves no timer behind when it stops waiting, even if a late reply follows', () => {
    const slowMasters = after(SLOW);
    slowMasters.stopWaiting();
    slowMasters.onReply(master, 600, true);
    expect(clock.countTimers()).to.equal(0);
  });
});

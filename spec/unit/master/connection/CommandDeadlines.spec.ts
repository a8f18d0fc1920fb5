import { expect } from 'chai';
import { spy, useFakeTimers, type SinonFakeTimers, type SinonSpy } from 'sinon';
import { CommandDeadlines } from '../../../../lib/master/connection/CommandDeadlines';

const TIMEOUT_MS = 100;

describe('CommandDeadlines', () => {
  let time: SinonFakeTimers;
  let onExpired: SinonSpy;
  let deadlines: CommandDeadlines;

  beforeEach(() => {
    time = useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
    onExpired = spy();
    deadlines = new CommandDeadlines(TIMEOUT_MS, onExpired, false);
  });
  afterEach(() => time.restore());

  /** Counts the expirations after pending I/O, because `CommandDeadlines` makes its final check only then. */
  async function expirations(): Promise<number> {
    await new Promise((resolve) => setImmediate(resolve));
    return onExpired.callCount;
  }

  it('give a command the whole timeout', async () => {
    deadlines.onSent();
    time.tick(TIMEOUT_MS - 1);
    expect(await expirations()).to.equal(0);

    time.tick(1);
    expect(await expirations()).to.equal(1);
  });

  it("allow a client's longer connect timeout for each step of opening the socket, but not for the next command", async () => {
    deadlines.onConnecting(10 * TIMEOUT_MS);
    time.tick(9 * TIMEOUT_MS);
    deadlines.restartLatest(Infinity);
    time.tick(2 * TIMEOUT_MS);
    expect(await expirations()).to.equal(0);

    deadlines.onReply();
    deadlines.onSent();
    time.tick(TIMEOUT_MS);
    expect(await expirations()).to.equal(1);
  });

  it('do not expire if a step of connecting has succeeded during a stall', async () => {
    deadlines.onConnecting(0);
    time.tick(TIMEOUT_MS);
    deadlines.restartLatest(Infinity);
    expect(await expirations()).to.equal(0);

    time.tick(TIMEOUT_MS);
    expect(await expirations()).to.equal(1);
  });

  it('read the socket once more before they expire, since the reply may have arrived during a stall', async () => {
    deadlines.onSent();
    time.tick(TIMEOUT_MS);
    deadlines.onReply();

    expect(await expirations()).to.equal(0);
  });

  it('do not expire while overdue replies keep arriving for a batch of commands', async () => {
    for (let sent = 0; sent < 3; sent++) deadlines.onSent();
    deadlines.restartLatest(3);
    time.tick(TIMEOUT_MS);
    deadlines.onReply();
    expect(await expirations()).to.equal(0);

    time.tick(1);
    deadlines.onReply();
    expect(await expirations()).to.equal(0);

    time.tick(1);
    expect(await expirations()).to.equal(1);
  });

  it('do not expire for a command that was answered in time', async () => {
    deadlines.onSent();
    time.tick(TIMEOUT_MS - 1);
    deadlines.onReply();
    time.tick(10 * TIMEOUT_MS);

    expect(await expirations()).to.equal(0);
  });

  it('start when a batched command is written to the socket', async () => {
    deadlines.onSent();
    time.tick(TIMEOUT_MS / 2);
    deadlines.onSent();
    deadlines.onSent();
    time.tick(TIMEOUT_MS / 4);
    deadlines.restartLatest(2);
    time.tick(TIMEOUT_MS / 4);
    deadlines.onReply();
    expect(await expirations()).to.equal(0);

    time.tick((3 * TIMEOUT_MS) / 4 - 1);
    expect(await expirations()).to.equal(0);
    time.tick(1);
    expect(await expirations()).to.equal(1);
  });

  it('ignore a command that is written after its connection has closed', () => {
    deadlines.onSent();
    deadlines.clear();
    deadlines.restartLatest(1);
    expect(deadlines.inFlight).to.equal(0);
  });

  it('measure how long a command took', () => {
    deadlines.onSent();
    time.tick(7);
    deadlines.onSent();
    time.tick(5);

    expect([deadlines.onReply(), deadlines.onReply()]).to.eql([12, 5]);
  });

  it('count the commands in flight', () => {
    const counts = [deadlines.inFlight];
    for (const step of [
      () => deadlines.onSent(),
      () => deadlines.onSent(),
      () => deadlines.onReply(),
      () => deadlines.onReply(),
    ]) {
      step();
      counts.push(deadlines.inFlight);
    }

    expect(counts).to.eql([0, 1, 2, 1, 0]);
  });

  it('are separate for each command', async () => {
    deadlines.onSent();
    time.tick(60);
    deadlines.onSent();
    time.tick(10);
    deadlines.onReply();
    time.tick(89);
    expect(await expirations()).to.equal(0);

    time.tick(1);
    expect(await expirations()).to.equal(1);
  });

  it('give a command the whole timeout while the timer of an earlier one runs', async () => {
    deadlines.onSent();
    deadlines.onReply();
    time.tick(90);
    deadlines.onSent();
    time.tick(99);
    expect(await expirations()).to.equal(0);

    time.tick(1);
    expect(await expirations()).to.equal(1);
  });

  it('do not expire a millisecond early because of an earlier timer', async () => {
    deadlines.onSent();
    deadlines.onReply();
    time.tick(1);
    deadlines.onSent();
    time.tick(TIMEOUT_MS - 1);
    expect(await expirations()).to.equal(0);

    time.tick(1);
    expect(await expirations()).to.equal(1);
  });

  it('need one timer for all commands', async () => {
    for (let sent = 0; sent < 100; sent++) {
      deadlines.onSent();
      time.tick(1);
      expect(await expirations()).to.equal(0);
      expect(time.countTimers()).to.equal(1);
      if (sent % 2 === 0) deadlines.onReply();
    }
  });

  it('stop their timer once the connection is idle', () => {
    deadlines.onSent();
    deadlines.onReply();
    time.tick(TIMEOUT_MS);

    expect(time.countTimers()).to.equal(0);
  });

  describe('whose owner keeps waiting', () => {
    let drops: number;
    beforeEach(() => {
      drops = 0;
      deadlines = new CommandDeadlines(
        TIMEOUT_MS,
        (_, keepWaiting) => (keepWaiting === null ? (drops += 1) : keepWaiting(new Error('overdue'))),
        false,
      );
    });

    async function advance(ms: number): Promise<void> {
      for (let step = 0; step < ms; step += 10) {
        time.tick(10);
        await expirations();
      }
    }

    it('make each caller give up after its own timeout, and end the connection after four', async () => {
      const [first, second] = [spy(), spy()];
      deadlines.onSent(first);
      await advance(150);
      deadlines.onSent(second);
      await advance(90);
      expect([first.callCount, second.callCount]).to.eql([1, 0]);

      await advance(10);
      expect([first.callCount, second.callCount]).to.eql([1, 1]);
      await advance(140);
      expect(drops).to.equal(0);
      await advance(10);
      expect(drops).to.equal(1);
    });

    it('give the next command its whole timeout once the overdue reply has arrived', async () => {
      const giveUp = spy();
      deadlines.onSent();
      await advance(350);
      deadlines.onReply();
      deadlines.onSent(giveUp);
      await advance(90);
      expect(giveUp.callCount).to.equal(0);

      await advance(10);
      expect([giveUp.callCount, drops]).to.eql([1, 0]);
    });

    for (const [commands, giveUp, expected] of [
      ['an upload', null, 0],
      ['votes', () => {}, 1],
    ] as const) {
      it(`${expected === 0 ? 'keep' : 'end after eight timeouts'} a connection that slowly works through ${commands}`, async () => {
        for (let sent = 0; sent < 3; sent++) deadlines.onSent(giveUp);
        for (let replies = 0; replies < 2; replies++) {
          await advance(300);
          deadlines.onReply();
        }
        expect(drops).to.equal(0);

        await advance(300);
        expect(drops).to.equal(expected);
      });
    }
  });

  it('are cancelled when the connection closes', async () => {
    deadlines.onSent();
    deadlines.onSent();
    deadlines.clear();
    expect([deadlines.inFlight, time.countTimers()]).to.eql([0, 0]);

    time.tick(10 * TIMEOUT_MS);
    expect(await expirations()).to.equal(0);
  });

  it('work for the next connection', async () => {
    deadlines.onSent();
    time.tick(TIMEOUT_MS - 1);
    deadlines.clear();
    deadlines.onSent();
    time.tick(TIMEOUT_MS - 1);
    expect(await expirations()).to.equal(0);

    time.tick(1);
    expect(await expirations()).to.equal(1);
  });

  it('stay in order for thousands of overlapping commands', async () => {
    deadlines.onSent();
    for (let sent = 0; sent < 5_000; sent++) {
      time.tick(3);
      deadlines.onSent();
      if (sent < 10) continue;
      // From now on, eleven commands are always in flight, sent 3 ms apart.
      const tookMs = deadlines.onReply();
      if (tookMs !== 33) expect.fail(`${tookMs} ms for command ${sent - 10}, and not 33`);
    }
    expect([deadlines.inFlight, onExpired.callCount]).to.eql([11, 0]);

    time.tick(TIMEOUT_MS - 30 - 1);
    expect(await expirations()).to.equal(0);
    time.tick(1);
    expect(await expirations()).to.equal(1);
  });

  it('expire if a master keeps replying but falls further and further behind', async () => {
    // A command is sent every 0.1 ms. From 99 ms on, nine replies arrive per ten commands, so that the oldest command
    // exceeds the timeout at about 109 ms.
    let steps = 0;
    for (; steps < 2000 && (await expirations()) === 0; steps++) {
      deadlines.onSent();
      if (steps >= 990 && steps % 10 !== 0) deadlines.onReply();
      time.tick(0.1);
    }

    expect(steps / 10).to.be.within(108, 112);
  });

  it('expire for the oldest command even if newer ones were sent', async () => {
    deadlines.onSent();
    for (let sent = 0; sent < 9; sent++) {
      time.tick(10);
      deadlines.onSent();
    }
    time.tick(9);
    expect(await expirations()).to.equal(0);

    time.tick(1);
    expect(await expirations()).to.equal(1);
  });

  it('expire after fake timers were restored, including those of earlier commands', async () => {
    deadlines.onSent();
    time.restore();
    time = useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
    time.tick(10 * TIMEOUT_MS);
    deadlines.onSent();
    time.tick(TIMEOUT_MS - 1);
    expect(await expirations()).to.equal(0);

    time.tick(1);
    expect(await expirations()).to.equal(1);
  });

  for (const [restMs, hasRested] of [
    [TIMEOUT_MS, false],
    [TIMEOUT_MS + 1, true],
  ] as const) {
    it(`report ${hasRested ? 'a' : 'no'} rest if nothing was sent for ${restMs} ms before the command`, async () => {
      deadlines.onSent();
      deadlines.onReply();
      time.tick(restMs);
      deadlines.onSent();
      time.tick(TIMEOUT_MS);

      expect([await expirations(), onExpired.firstCall.args[0]]).to.eql([1, hasRested]);
    });

    it(`report ${hasRested ? 'a' : 'no'} rest if the command was held back for ${restMs} ms`, async () => {
      deadlines.onSent();
      deadlines.onReply();
      deadlines.onSent();
      time.tick(restMs);
      deadlines.restartLatest(1);
      expect(await expirations()).to.equal(0);
      time.tick(TIMEOUT_MS);

      expect([await expirations(), onExpired.firstCall.args[0]]).to.eql([1, hasRested]);
    });
  }
});

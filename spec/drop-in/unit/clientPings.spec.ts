import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { restore, stub } from 'sinon';
import { majorityAnswers } from '../../../lib/compat/clientPings';
import { LONG } from '../../support/until';

/** A client whose PINGs the test settles. */
class QueueingClient {
  readonly pings: { resolve(reply: string): void; reject(error: Error): void }[] = [];
  readonly duplicates: QueueingClient[] = [];
  manuallyClosing = false;

  constructor(public status = 'reconnecting') {}

  ping(): Promise<string> {
    return new Promise((resolve, reject) => this.pings.push({ resolve, reject }));
  }
  duplicate(): QueueingClient {
    this.duplicates.push(new QueueingClient(this.status));
    return this.duplicates.at(-1) as QueueingClient;
  }
  on(): this {
    return this;
  }
  disconnect(): void {
    this.status = 'end';
  }

  /** Settles the latest PING, and lets its waiters continue. */
  async settle(error?: Error): Promise<void> {
    if (error === undefined) this.pings.at(-1)?.resolve('PONG');
    else this.pings.at(-1)?.reject(error);
    await nextTurn();
  }
}

const GIVEN_UP = new Error('Reached the max retries per request limit');
const TIMED_OUT = new Error('Command timed out');

describe('Asking the clients of a Redlock', () => {
  let closing: AbortController;

  /** The result is `pending` until the answer is known. */
  function ask(clients: readonly QueueingClient[], pingCount = 1, signal = closing.signal): { result: unknown } {
    const asked: { result: unknown } = { result: 'pending' };
    const deadlineMs = performance.now() + LONG;
    void majorityAnswers(new Set(clients), pingCount, deadlineMs, signal).then((result) => (asked.result = result));
    return asked;
  }

  beforeEach(() => {
    closing = new AbortController();
  });
  afterEach(() => {
    closing.abort();
    restore();
  });

  for (const [error, result] of [
    [undefined, true],
    [GIVEN_UP, false],
  ] as const) {
    it(`ends as soon as two of three have ${result ? 'answered' : 'given up'}`, async () => {
      const [first, second] = [new QueueingClient(), new QueueingClient()];
      const asked = ask([first, second, new QueueingClient()]);
      await first.settle(error);
      expect(asked.result).to.equal('pending');
      await second.settle(error);

      expect(asked.result).to.equal(result);
    });
  }

  it('sends one PING for any number of calls, also after the first of them have left', async () => {
    const client = new QueueingClient();
    const leaving = new AbortController();
    ask([client], 1, leaving.signal);
    leaving.abort();
    await nextTurn();
    const calls = [ask([client]), ask([client])];
    await client.settle();

    expect(client.pings).to.have.lengthOf(1);
    expect(calls).to.eql([{ result: true }, { result: true }]);
  });

  it('does not rely on an old PING, which the client may have lost', () => {
    const client = new QueueingClient();
    ask([client]);
    stub(performance, 'now').returns(performance.now() + LONG);
    ask([client]);

    expect(client.pings).to.have.lengthOf(2);
  });

  it("gives a call that has joined another's PING a commandTimeout of its own", async () => {
    const client = new QueueingClient();
    const calls = [ask([client]), ask([client]), ask([client])];
    await client.settle(TIMED_OUT);
    expect(calls.map(({ result }) => result)).to.eql([false, 'pending', 'pending']);
    await client.settle(TIMED_OUT);

    expect(calls.map(({ result }) => result)).to.eql([false, false, false]);
  });

  it('fails all calls together when the client empties its queue', async () => {
    const client = new QueueingClient();
    const calls = [ask([client]), ask([client])];
    await client.settle(GIVEN_UP);

    expect(calls).to.eql([{ result: false }, { result: false }]);
  });

  it('sends nothing through a client that was closed while it was reconnecting', async () => {
    const client = Object.assign(new QueueingClient(), { manuallyClosing: true });
    const asked = ask([client]);
    await nextTurn();

    expect([asked.result, client.pings.length]).to.eql([false, 0]);
  });

  it('uses a duplicate of a client that has never connected, until the last call has left', async () => {
    const client = new QueueingClient('wait');
    const leaving = new AbortController();
    const calls = [ask([client], 5, leaving.signal), ask([client], 5)];
    leaving.abort();
    await nextTurn();
    expect(client.duplicates.map(({ status }) => status)).to.eql(['wait']);
    closing.abort();
    await nextTurn();

    expect(client.duplicates.map(({ status }) => status)).to.eql(['end']);
    expect(client.pings).to.eql([]);
    expect(calls).to.eql([{ result: false }, { result: false }]);
  });
});

import dns from 'node:dns';
import { expect } from 'chai';
import { createSandbox, type SinonFakeTimers } from 'sinon';
import { SocketLookup } from '../../../../lib/master/connection/dnsLookup';

const WAIT_MS = 100;

describe('The name resolution of a socket', () => {
  const sandbox = createSandbox();
  let time: SinonFakeTimers;
  /** The callbacks of the lookups that the resolver has not answered. */
  let questions: ((error: { code: string } | null, addresses?: unknown) => void)[];
  let events: unknown[];
  let nameCount = 0;

  function resolve(): SocketLookup {
    const socket = new SocketLookup(WAIT_MS, () => events.push('moved'));
    socket.lookup(`name-${nameCount}.test`, {}, (_error, address) => events.push(address));
    return socket;
  }
  const answer = (...hosts: string[]): void =>
    questions.shift()?.(
      null,
      hosts.map((address) => ({ address, family: 4 })),
    );
  const fail = (code = 'EAI_AGAIN'): void => questions.shift()?.({ code });

  beforeEach(() => {
    time = sandbox.useFakeTimers({ toFake: ['performance', 'setTimeout', 'clearTimeout'] });
    [questions, events] = [[], []];
    nameCount += 1;
    sandbox.stub(dns, 'lookup').callsFake(((_name: string, _options: object, callback: never) => {
      questions.push(callback);
    }) as never);
    resolve();
    answer('10.0.0.1');
    events.length = 0;
  });
  afterEach(() => sandbox.restore());

  it('prefers an answer that arrives in time to the last one', () => {
    resolve();
    time.tick(WAIT_MS - 1);
    answer('10.0.0.2');
    time.tick(WAIT_MS);

    expect(events).to.eql(['10.0.0.2']);
  });

  it('keeps the socket if a late answer still has the address that it used', () => {
    resolve();
    time.tick(WAIT_MS);
    answer('10.0.0.2', '10.0.0.1');

    expect(events).to.eql(['10.0.0.1']);
  });

  it('ends only one socket if a slow resolver answers differently each time', async () => {
    resolve();
    time.tick(WAIT_MS);
    answer('10.0.0.2');
    resolve();
    await time.tickAsync(WAIT_MS);
    answer('10.0.0.3');

    expect(events).to.eql(['10.0.0.1', 'moved', '10.0.0.2']);
  });

  it('keeps an answer that arrives after its socket has closed', () => {
    resolve().cancel();
    expect(time.countTimers()).to.equal(0);
    answer('10.0.0.2');
    resolve();
    time.tick(WAIT_MS);

    expect(events).to.eql(['10.0.0.2']);
  });

  for (const code of ['EAI_AGAIN', 'ENOTFOUND']) {
    it(`asks again after a late ${code}, with a pause that grows with the lookup's duration`, () => {
      resolve();
      time.tick(2 * WAIT_MS);
      fail(code);
      time.tick(1_000 + 20 * WAIT_MS - 1);
      expect(questions).to.have.length(0);
      time.tick(1);
      answer('10.0.0.2');

      expect(events).to.eql(['10.0.0.1', 'moved']);
      expect(time.countTimers()).to.equal(0);
    });
  }

  it('keeps asking until the resolver confirms the last answer, and never asks after that', () => {
    resolve();
    for (let count = 0; count < 3; count += 1) {
      fail();
      time.tick(1_000);
      expect(questions).to.have.length(1);
    }
    answer('10.0.0.1');

    expect(events).to.eql(['10.0.0.1']);
    expect(time.countTimers()).to.equal(0);
  });

  it('pauses equally long in a socket that joined a hanging lookup late, so that both share the next one', () => {
    resolve();
    time.tick(5_000);
    resolve();
    fail();
    time.tick(50_999);
    expect(questions).to.have.length(0);
    time.tick(1);
    answer('10.0.0.2');

    expect(events).to.eql(['10.0.0.1', '10.0.0.1', 'moved', 'moved']);
  });

  it('does not ask again for a socket that has closed, or that got no address', () => {
    const socket = resolve();
    fail();
    socket.cancel();
    resolve();
    fail('ENOTFOUND');

    expect(events).to.eql(['10.0.0.1', '']);
    expect(time.countTimers()).to.equal(0);
  });
});

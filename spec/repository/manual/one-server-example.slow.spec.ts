import { expect } from 'chai';
import { GENEROUS_TIMEOUTS } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { blocksOf, README } from '../../support/pages';
import { Programs } from './programs';

describe("The README's example of withLock, given one server,", function () {
  this.timeout(300_000);
  let server: RedisServer;
  let programs: Programs;

  before(async () => {
    server = await RedisServer.start();
    programs = new Programs();
  });
  after(async () => {
    programs.remove();
    await server.stop();
  });

  it('works again right after Redis has been stopped and started', async () => {
    const example =
      blocksOf(README).find(({ text }) => text.includes('withLock')) ?? expect.fail('the README has no example');
    const text = example.text.replace(/'redis:[^']*'/, `'${server.uri}', ${JSON.stringify(GENEROUS_TIMEOUTS)}`);
    expect(text).to.include(server.uri);
    const block = { ...example, text };
    programs.build([block]);

    expect((await programs.run(block)).output).to.deep.equal(['Invoice 1']);
    await server.restart();
    expect((await programs.run(block)).output).to.deep.equal(['Invoice 2']);
  });
});

/** These specs only pretend to run on Bun and Deno. `npm run check:runtimes` uses the real ones. */
import net from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import { SocketConnector } from '../../../lib/master/connection/SocketConnector';
import { busyClockMs } from '../../../lib/runtime/loadClocks';
import { afterPendingIo } from '../../../lib/runtime/Timer';

for (const [runtime, turns, busyMs] of [
  ['Node.js', 1, 0],
  ['Bun', 2, 1_000],
  ['Deno', 64, 1_000],
] as const) {
  describe(`On ${runtime}`, () => {
    const sandbox = createSandbox();
    beforeEach(() => Reflect.set(globalThis, runtime, {}));
    afterEach(() => {
      sandbox.restore();
      Reflect.deleteProperty(globalThis, runtime);
    });

    it(`the wait for pending I/O ends in turn ${turns}, unless it has been cancelled`, async () => {
      const [kept, cancelled] = [sandbox.spy(), sandbox.spy()];
      afterPendingIo(kept);
      const cancel = afterPendingIo(cancelled);
      for (let turn = 1; turn < turns; turn += 1) await nextTurn();
      expect(kept.callCount).to.equal(0);
      cancel();
      await nextTurn();

      expect([kept.callCount, cancelled.callCount]).to.eql([1, 0]);
    });

    it('the wait for pending I/O takes one step of fake timers', () => {
      const clock = sandbox.useFakeTimers({ toFake: ['setImmediate'] });
      const callback = sandbox.spy();
      afterPendingIo(callback);
      clock.next();

      expect(callback.callCount).to.equal(1);
    });

    it('a socket without TLS reads into the shared buffer', async () => {
      const connect = sandbox.stub(net, 'connect').returns(new net.Socket().destroy());
      await new SocketConnector({ host: '127.0.0.1', port: 1 }).connect();

      expect(connect.calledOnceWith(sandbox.match.has('onread'))).to.equal(true);
    });

    it(`the busy clock counts ${busyMs} ms of a second without CPU time`, () => {
      const clock = sandbox.useFakeTimers({ toFake: ['performance'] });
      sandbox.stub(process, 'cpuUsage').returns({ user: 0, system: 0 });
      const startedMs = busyClockMs();
      clock.tick(1_000);

      expect(busyClockMs() - startedMs).to.equal(busyMs);
    });
  });
}

import { expect } from 'chai';
import sinon from 'sinon';
import { membershipExpiryMs } from '../../../../lib/admission/membership';
import { Resender } from '../../../../lib/master/Resender';
import { ACQUIRE_MUTEX } from '../../../../lib/protocol/lockKinds';
import type { Connection } from '../../../simulation/server/Connections';
import { decode } from '../../../simulation/server/resp';
import type { SimulatedServer } from '../../../simulation/server/SimulatedServer';
import { isReady } from '../../../support/readiness';
import { LONG } from '../../../support/until';
import { GUARD_MS, hasKey, useVirtualMasters } from '../../../support/virtualMasters';
import { rejectionOf } from '../../../support/waiting';

const NODE_TIMEOUT_MS = 300;

/** A timer of the library fires a little after its time, so that replies that have arrived are read first. */
const TIMER_SLACK_MS = 10;

describe('An idle connection that no longer delivers replies', () => {
  const masters = useVirtualMasters();

  // With the longer timeout, the grant on the next connection comes after the round limit.
  for (const nodeTimeoutMs of [1_000, 2_100]) {
    it(`causes no failed call with a node_timeout of ${nodeTimeoutMs} ms`, async () => {
      const lock = await masters.open({ node_timeout: nodeTimeoutMs, notify: false, restart_guard: LONG });
      await masters.advance(nodeTimeoutMs + 100);
      for (const server of masters.all) masters.delayReplies(server, LONG);
      const trying = lock.tryAcquireLock(null, 'key', GUARD_MS);
      await masters.advance(100);
      for (const server of masters.all) masters.stopDelaying(server);

      expect(await masters.run(trying, GUARD_MS / 2)).to.equal(true);
      await masters.run(lock.releaseLock(null, 'key'));
      await masters.advanceUntil(() => !masters.all.some((server) => hasKey(server, 'key')));
    });
  }

  for (const lacks of [[], ['client']] as const) {
    it(`causes no failed call at 30 ms after a freeze that outlasted the membership, ${lacks.length > 0 ? 'without' : 'with'} CLIENT`, async () => {
      for (const { rights } of masters.all) rights.add({ name: 'shop', lacks }, '');
      masters.setRoundTrips(30, 30, 30);
      const lock = await masters.open({ logger: { warn(): void {} } }, 3, 'shop');
      await masters.advanceUntil(() => isReady(lock));
      masters.blockProcess(membershipExpiryMs(GUARD_MS) + 1);
      for (const server of masters.all) masters.delayReplies(server, LONG);
      const trying = lock.tryAcquireLock(null, 'key', GUARD_MS);
      await masters.advance(100);
      for (const server of masters.all) masters.stopDelaying(server);

      expect(await masters.run(trying)).to.equal(true);
    });
  }

  describe('is retried only once, so that a master loses its vote within two timeouts', () => {
    afterEach(() => sinon.restore());

    /** Makes a server ignore the acquires, and returns the connections on which they have arrived. */
    function ignoreAcquires(server: SimulatedServer, onResend?: (connection: Connection) => void): Connection[] {
      const connections: Connection[] = [];
      const receive = server.receive.bind(server);
      server.receive = (connection, text): void => {
        if (decode(text).some(([name, sha]) => name === 'evalsha' && sha === ACQUIRE_MUTEX.sha)) {
          if (connections.push(connection) > 1) onResend?.(connection);
        } else if (!connections.includes(connection)) {
          receive(connection, text);
        }
      };
      return connections;
    }

    /** Lets two of the three masters fail after the connections have been idle, and expects both votes to be lost in time. */
    async function failWith<T>(fault: (server: SimulatedServer) => T, kind: string): Promise<T[]> {
      const lock = await masters.open({ node_timeout: NODE_TIMEOUT_MS, notify: false, restart_guard: LONG });
      await masters.advance(NODE_TIMEOUT_MS + 100);
      const results = masters.all.slice(1).map(fault);
      const send = sinon.spy(Resender.prototype, 'send');
      const failure = rejectionOf(lock.tryAcquireLock(null, 'key', GUARD_MS));
      await masters.advanceUntil(() => send.callCount === masters.all.length);
      // The votes are timed instead of the call, which also waits for its rollback.
      const startedMs = performance.now();
      await masters.run(Promise.allSettled(send.returnValues));

      expect(performance.now() - startedMs).to.be.at.most(2 * NODE_TIMEOUT_MS + TIMER_SLACK_MS);
      const error = await masters.run(failure);
      expect(error).to.nested.include({ code: 'NO_QUORUM', 'cause.kind': kind });
      await masters.advance(GUARD_MS / 2);
      expect(masters.all.filter((server) => hasKey(server, 'key'))).to.eql([]);
      return results;
    }

    it('if it hangs', async () => {
      await failWith((server) => server.hang(2_000), 'timeout');
    });

    // Each step of the handshake is answered in time, so no timeout of the new connection ends the call's wait for it.
    it('if the next connection is slow to set up', async () => {
      await failWith((server) => {
        ignoreAcquires(server);
        server.slowness.begin(0.8 * NODE_TIMEOUT_MS, 2_000);
      }, 'timeout');
    });

    it('if it does not answer the second try either', async () => {
      const tries = await failWith((server) => ignoreAcquires(server), 'timeout');

      expect(tries.map(({ length }) => length)).to.eql([2, 2]);
    });

    it('if it closes each further connection that brings the acquire', async () => {
      const tries = await failWith((server) => ignoreAcquires(server, (connection) => connection.end()), 'unreachable');

      expect(tries.map(({ length }) => length)).to.eql([2, 2]);
    });
  });
});

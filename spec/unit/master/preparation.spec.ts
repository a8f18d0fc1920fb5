/** The steps that take a master from a new connection to its vote, and what may interrupt them. */
import { expect } from 'chai';
import { spy } from 'sinon';
import { gate } from '../../support/gate';
import { nextTick } from '../../support/fakeTimers';
import { LONG } from '../../support/until';
import { masterError, PLACEHOLDER_PROOF, TIMEOUT_MS, useStubbedMaster } from './StubbedMaster';

describe('A master', () => {
  const stubbed = useStubbedMaster();

  /** Holds up the next admission until the returned function is called. */
  function delayAdmission(proof: string): () => Promise<void> {
    const { passed, open } = gate();
    stubbed().admit.returns(passed.then(() => proof));
    return () => {
      open();
      return nextTick();
    };
  }

  it('rejects a script at once before its first connection', async () => {
    expect(await stubbed().vote()).to.equal('unreachable');
  });

  it('does not become ready if its connection is lost just as its last orphan is deleted', async () => {
    const { master, script } = stubbed();
    stubbed().addOrphan();
    script.callsFake(async () => {
      stubbed().connectionOwner.onDisconnected(masterError('unreachable'));
      return 1;
    });
    await stubbed().connect();

    expect([script.callCount, master.state.kind]).to.eql([1, 'unavailable']);
  });

  describe('fails its handshake', () => {
    async function failureOfHandshake(): Promise<string | undefined> {
      await stubbed().connect();
      expect(stubbed().admit.called).to.equal(false);
      return stubbed().master.lastError?.kind;
    }

    it('while the server is loading its data', async () => {
      stubbed().command.withArgs('INFO').resolves('run_id:run\r\nloading:1\r\n');

      expect(await failureOfHandshake()).to.equal('loading');
    });

    it('if the reply to INFO is not text', async () => {
      stubbed().command.withArgs('INFO').resolves(7);

      expect(await failureOfHandshake()).to.equal('unexpected');
      expect(stubbed().master.lastError?.message).to.include('unexpected reply: 7');
    });

    for (const runId of [null, 'not an id']) {
      it(`if a server without a run id answers the request for one with ${JSON.stringify(runId)}`, async () => {
        stubbed().command.withArgs('INFO').resolves('role:master\r\n');
        stubbed().command.withArgs('EVAL').resolves(runId);

        expect(await failureOfHandshake()).to.equal('unexpected');
      });
    }

    it('if it is a cluster node that does not list itself', async () => {
      stubbed().command.withArgs('INFO').resolves('run_id:run\r\ncluster_enabled:1\r\n');
      stubbed().command.withArgs('CLUSTER', 'NODES').resolves('');

      expect(await failureOfHandshake()).to.equal('cluster-shard');
    });

    it('if the check of a permission gets no reply', async () => {
      stubbed().command.withArgs('get').rejects(masterError('timeout', true));

      expect(await failureOfHandshake()).to.equal('timeout');
    });
  });

  for (const [version, count] of [
    ['6.2.6', 1],
    ['6.2.7', 0],
  ] as const) {
    it(`${count === 1 ? 'warns' : 'does not warn'} that scripts ignore min-replicas-to-write on Redis ${version}`, async () => {
      const info = `run_id:run\r\nredis_version:${version}\r\nmin_slaves_good_slaves:1\r\n`;
      stubbed().command.withArgs('INFO').resolves(info);
      await stubbed().connect();

      expect(stubbed().warnings.filter((text) => text.includes('min-replicas-to-write'))).to.have.length(count);
    });
  }

  for (const [guardError, guardKey] of [
    ['', 'redlock:guard'],
    ['CROSSSLOT', '{app}redlock:guard'],
  ]) {
    it(`names ${guardKey} as its guard record if scripts get the error "${guardError}" for the usual one`, async () => {
      const { command, master, scriptNeeds } = stubbed();
      scriptNeeds.keyPrefix = '{app}';
      command.withArgs('INFO').resolves('run_id:run\r\ncluster_enabled:1\r\n');
      command.withArgs('CLUSTER', 'NODES').resolves('id address myself,master - 0 0 1 connected 0-16383');
      command.withArgs('EVAL').resolves([guardError, '', '']);
      await stubbed().connect();

      expect([master.state.kind, master.guardKey]).to.eql(['ready', guardKey]);
    });
  }

  describe('whose preparation fails', () => {
    /** Connects, and returns the kinds of the errors with which the connection was dropped. */
    async function dropsOfPreparation(): Promise<readonly string[]> {
      const drop = spy(stubbed().master.connection, 'drop');
      await stubbed().connect();
      return drop.args.map(([error]) => error.kind);
    }

    it('keeps its connection if it has no memory for its admission, and is admitted on it later', async () => {
      stubbed().admit.onFirstCall().rejects(masterError('out-of-memory'));
      expect(await dropsOfPreparation()).to.eql([]);

      await stubbed().clock.tickAsync(LONG);
      expect(stubbed().master.state.kind).to.equal('ready');
    });

    // Only a new connection can reach the server that has taken over the address of a demoted master.
    for (const kind of ['read-only', 'unexpected'] as const) {
      it(`drops its connection if its admission ends with the error ${kind}`, async () => {
        stubbed().admit.rejects(masterError(kind));

        expect(await dropsOfPreparation()).to.eql([kind]);
      });
    }

    it('drops its connection if it has no memory for its handshake', async () => {
      stubbed().command.withArgs('INFO').resolves('role:master\r\n');
      stubbed().command.withArgs('EVAL').rejects(masterError('out-of-memory'));

      expect(await dropsOfPreparation()).to.eql(['out-of-memory']);
    });
  });

  describe('whose admission is repeated while it votes', () => {
    beforeEach(() => stubbed().connect());

    it('keeps its proof until it has the new one', async () => {
      const { master } = stubbed();
      const admit = delayAdmission('new');
      void master.refreshAdmission();
      await nextTick();
      expect([master.state.kind, master.admissionProof]).to.eql(['ready', 'proof']);

      await admit();
      expect([master.state.kind, master.admissionProof]).to.eql(['ready', 'new']);
    });

    it('keeps its proof if that fails', async () => {
      stubbed().admit.rejects(masterError('out-of-memory'));
      await stubbed().master.refreshAdmission();

      expect(stubbed().master.admissionProof).to.equal('proof');
    });

    it('does not use the new proof on a later connection', async () => {
      const { master } = stubbed();
      const admit = delayAdmission('for the previous server');
      void master.refreshAdmission();
      stubbed().admit.resolves('for the current server');
      await stubbed().reconnect();
      await admit();

      expect(master.admissionProof).to.equal('for the current server');
    });
  });

  describe('that is asked to renew the proof of a script which has overtaken its admission', () => {
    let admit: () => Promise<void>;
    let renewing: Promise<string | null>;

    beforeEach(async () => {
      admit = delayAdmission('proof');
      await stubbed().connect();
      renewing = stubbed().connectionOwner.renewProof(PLACEHOLDER_PROOF);
      await nextTick();
    });

    it('waits for the admission', async () => {
      await admit();

      expect(await renewing).to.equal('proof');
    });

    it('gives up after one timeout', async () => {
      await stubbed().clock.tickAsync(1.1 * TIMEOUT_MS);

      expect(await renewing).to.equal(null);
    });

    it('does not return the proof of a later connection, which may lead to another server', async () => {
      stubbed().admit.resolves('for another server');
      void stubbed().connect();

      expect(await renewing).to.equal(null);
    });
  });
});

import { expect } from 'chai';
import type { SentinelGroup } from '../../../../lib/config/MasterEndpoint';
import { MasterError } from '../../../../lib/protocol/errors';
import { endpointFor, locatedBy, PORT, type Responder, useStubbedTopology } from '../../../support/stubbedTopology';

/** Long enough for one poll. */
const POLL_MS = 1_100;
/** Long enough for the list of Sentinels to be learned again. */
const LEARN_MS = 12_000;

const groupAt = (...hosts: readonly string[]): SentinelGroup => {
  return { kind: 'sentinel', masterName: 'group', sentinels: hosts.map((host) => ({ host, port: PORT })) };
};

/** A Sentinel that reports this master and these other Sentinels. */
function sentinel(master: string, peers: readonly string[] = []): Responder {
  return (command) => {
    if (command.startsWith('SENTINEL SENTINELS')) return peers.map((host) => ['ip', host, 'port', String(PORT)]);
    return command.startsWith('SENTINEL MASTER') ? ['config-epoch', '1'] : [master, String(PORT)];
  };
}

describe('The Sentinels of a group', () => {
  const topology = useStubbedTopology();

  /** Starts to watch the group through the Sentinel `seed`, and learns the others. */
  async function watchThrough(seed: Responder, hasSingleMaster = true) {
    topology().hosts.set('seed', seed);
    const watcher = topology().watch(groupAt('seed'), hasSingleMaster);
    expect(await locatedBy(watcher)).to.equal('master');
    await topology().clock.tickAsync(0);
    return watcher;
  }

  it('are replaced by those that discovery names', async () => {
    const watcher = await watchThrough(sentinel('master'));
    topology().hosts.set('new', sentinel('new master'));
    watcher.updateEndpoint(endpointFor(groupAt('new')));

    expect(await locatedBy(watcher)).to.equal('new master');
    expect([...topology().closed]).to.eql(['seed']);
  });

  it('are not believed if the address of the master is malformed', async () => {
    topology().hosts.set('seed', sentinel(''));

    const error = await topology()
      .watch(groupAt('seed'))
      .locate()
      .catch((cause: unknown) => cause);
    expect(error).to.be.instanceOf(MasterError).with.property('message').that.includes('unexpected reply');
  });

  it('still lead to the master if the reply with the epoch is malformed', async () => {
    await watchThrough((command) => (command.startsWith('SENTINEL MASTER') ? null : sentinel('master')(command)));
  });

  describe('that announce a promotion', () => {
    const announce = (group: string): void =>
      topology().publish('+selected-slave', `slave replica:${PORT} replica ${PORT} @ ${group} master ${PORT}`);

    it('make a process leave its only master, but not for another group', async () => {
      await watchThrough(sentinel('master'));
      announce('another');
      expect(topology().moves).to.have.length(0);

      announce('group');
      expect(topology().moves).to.have.length(1);
    });

    it('do not make it leave one of several masters, which another recovery may need as a source', async () => {
      await watchThrough(sentinel('master'), false);
      announce('group');

      expect(topology().moves).to.have.length(0);
    });
  });

  describe('that are learned from the configured one', () => {
    it('leave out an entry with a malformed address', async () => {
      topology().hosts.set('peer', sentinel('master'));
      await watchThrough(sentinel('master', ['', 'peer']));

      expect(await topology().queriedWithin(POLL_MS)).to.eql(['peer', 'seed']);
    });

    it('are limited in number', async () => {
      const peers = Array.from({ length: 20 }, (_, index) => `peer${index}`);
      for (const peer of peers) topology().hosts.set(peer, sentinel('master'));
      await watchThrough(sentinel('master', peers));

      expect(await topology().queriedWithin(LEARN_MS)).to.have.length(1 + 8);
    });

    it('are closed when they die, and leave room for their replacements', async () => {
      const peers = Array.from({ length: 8 }, (_, index) => `peer${index}`);
      for (const peer of peers) topology().hosts.set(peer, sentinel('master'));
      await watchThrough(sentinel('master', peers));
      for (const peer of peers) topology().hosts.delete(peer);
      topology()
        .hosts.set('seed', sentinel('master', ['new']))
        .set('new', sentinel('master'));
      await topology().clock.tickAsync(2 * LEARN_MS);

      expect([...topology().closed]).to.have.members(peers);
      expect(await topology().queriedWithin(POLL_MS)).to.eql(['new', 'seed']);
    });

    it('name further ones after the configured one has died', async () => {
      topology()
        .hosts.set('peer', sentinel('master', ['new']))
        .set('new', sentinel('master'));
      const watcher = await watchThrough(sentinel('master', ['peer']));
      topology().hosts.delete('seed');
      await topology().clock.tickAsync(LEARN_MS);
      topology().hosts.delete('peer');

      expect(await locatedBy(watcher)).to.equal('master');
    });

    it('are not asked for again after a denial, which would only add to the ACL log', async () => {
      await watchThrough((command) => {
        if (command.startsWith('SENTINEL SENTINELS')) throw new MasterError('seed', 'no-permission', 'NOPERM');
        return sentinel('master')(command);
      });
      await topology().clock.tickAsync(LEARN_MS);

      expect(topology().sent.filter((line) => line.includes('SENTINELS'))).to.have.length(1);
    });
  });
});

import { expect } from 'chai';
import { MemoryServer } from '../../../lib/memory/MemoryServer';
import { acquireCall, deleteOrphanCall, type ScriptCall } from '../../features/protocol/calls';
import { OURS, TTL } from '../../features/protocol/fixtures/locks';

describe('MemoryServer', () => {
  it('deletes an orphaned lock, unless its keepFor has not ended', () => {
    const server = new MemoryServer();
    const run = ({ script, keys, args }: ScriptCall): unknown => server.run(script.sha, keys, args);
    run(acquireCall({ keys: ['key'], token: OURS, ttlMs: TTL, fencingToken: null, queueEntry: null }));

    expect(run(deleteOrphanCall(['key'], OURS, TTL))).to.equal(0);
    expect(run(deleteOrphanCall(['key'], OURS))).to.equal(1);
  });
});

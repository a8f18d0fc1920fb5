import { expect } from 'chai';
import { stub } from 'sinon';
import type { ServerConnection } from '../../../../lib/master/ServerConnection';
import { adapterFor, checkUnadapted, findRestrictions } from '../../../../lib/master/connection/restrictions';
import { ScriptCache } from '../../../../lib/master/connection/ScriptCache';
import { ScriptAdapter } from '../../../../lib/master/ScriptAdapter';
import { parseServerInfo } from '../../../../lib/protocol/ServerInfo';
import { useWording } from '../../../support/wording';

const expectWording = useWording(__filename);
const NEEDS = { keyPrefix: '', usesGuard: false, hasProof: false, requiresInfo: false, isNotifying: false };
const UNRESTRICTED = { isSharded: false, guard: false, channel: false, clock: false };

describe('A server that restricts scripts', () => {
  const probe = stub();
  const connectionWith = (overrides: Partial<ServerConnection> = {}): ServerConnection =>
    ({ hashTag: '', probe, ...overrides }) as ServerConnection;
  afterEach(() => probe.reset());

  it('is asked to publish only if the lock notifies waiters, because the ACL may deny that', async () => {
    probe.resolves(['', '', '']);
    const server = parseServerInfo('cluster_enabled:1\r\n', 1, null);
    for (const isNotifying of [true, false]) {
      await findRestrictions(connectionWith(), server, true, { ...NEEDS, isNotifying });
    }

    expect(probe.args.map((words: readonly unknown[]) => words.at(-1))).to.eql([1, 0]);
  });

  it("is asked for its scripts with a key that leads to the locks' shard", async () => {
    probe.resolves(1);
    const adapter = new ScriptAdapter('{app}', UNRESTRICTED);
    await new ScriptCache(connectionWith({ username: 'app', adapter }), []).findMissing();

    expect(probe.lastCall.args.slice(2).join(' ')).to.match(/^1 \{app\}/);
  });

  it('keeps its adapted scripts across a reconnection, unless a restriction has changed', () => {
    const adapter = adapterFor(connectionWith({ adapter: null }), UNRESTRICTED, '{app}');
    const isKept = (change: object): boolean =>
      adapterFor(connectionWith({ adapter }), { ...UNRESTRICTED, ...change }, '{app}') === adapter;

    expect([{}, { guard: true }, { channel: true }, { clock: true }].map(isKept)).to.eql([true, false, false, false]);
  });

  it('has no other guard record to move to if it is a voting slot', () => {
    const adapter = new ScriptAdapter('{tag}', undefined, true);
    const connection = connectionWith({ hashTag: '{tag}', adapter });

    expect(adapterFor(connection, { ...UNRESTRICTED, guard: true }, '{app}')).to.equal(adapter);
  });

  it('is said to break most locks on its shards only if votes carry an admission proof', () => {
    const warnings = [true, false].map((hasProof) =>
      checkUnadapted(connectionWith(), { ...UNRESTRICTED, isSharded: true }, { ...NEEDS, hasProof }),
    );

    expectWording(warnings.map(String));
    expect(warnings[0]).not.to.equal(warnings[1]);
  });

  it('is said to break read locks only if scripts cannot read its clock', () => {
    const warnings = [true, false].map((clock) =>
      checkUnadapted(connectionWith(), { ...UNRESTRICTED, guard: true, clock }, NEEDS),
    );

    expect(warnings.map((warning) => warning?.includes('read locks'))).to.eql([true, false]);
  });
});

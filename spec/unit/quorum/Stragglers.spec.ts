/** The details of the rule. `spec/virtual/acquire/far-master.spec.ts` shows what it does for a call. */
import { expect } from 'chai';
import { type SinonFakeTimers, useFakeTimers } from 'sinon';
import { RoundTrips } from '../../../lib/master/connection/RoundTrips';
import { EXCLUSIVE, READER } from '../../../lib/protocol/lockKinds';
import { decodeRefusal } from '../../../lib/protocol/refusal';
import { Stragglers } from '../../../lib/quorum/Stragglers';
import { GRANTED, grantVerdict, type MasterVote, type Vote, Votes } from '../../../lib/quorum/Votes';
import { votersAt } from './voters';

const TTL_MS = 10_000;

/** Longer than a release takes to reach a near master. */
const LASTING_MS = 100;

const heldBy = (holderId: string): Vote => decodeRefusal(1, 'token', [TTL_MS, 0, holderId]);

describe('Stragglers', () => {
  // The third master has never replied, so it is not waited for.
  const voters = votersAt(['a', 'b', 'c']).map((voter) => ({ ...voter, roundTrips: new RoundTrips() }));
  let stragglers: Stragglers;
  let time: SinonFakeTimers;
  beforeEach(() => {
    stragglers = new Stragglers(voters, 2);
    time = useFakeTimers({ toFake: ['performance'] });
  });
  afterEach(() => time.restore());

  function leaveOut(nearVotes: readonly Vote[], kind = EXCLUSIVE): Promise<readonly MasterVote[] | null> {
    const votes = new Votes(voters, 2, grantVerdict);
    for (const [index, vote] of nearVotes.entries()) votes.cast(index, vote);
    return stragglers.leaveOut(votes, kind, () => Infinity);
  }

  it('leaves a split to the other contenders if the caller has no grant, unless it is a reader', async () => {
    const split = [heldBy('first'), heldBy('second')];

    expect(await leaveOut(split)).to.deep.equal([]);
    expect(await leaveOut(split, READER)).to.have.length(2);
  });

  const readers = [TTL_MS, 0, '', '', '2 fingerprint'];
  for (const [cause, reply, kind] of [
    ['readers', readers, EXCLUSIVE],
    ['a writer that only one master has queued behind readers', [...readers, 'writer'], READER],
  ] as const) {
    it(`waits for the stragglers once a refusal due to ${cause} has lasted`, async () => {
      const nearVotes = [GRANTED, decodeRefusal(1, 'token', reply)];
      expect(await leaveOut(nearVotes, kind)).to.have.length(2);

      time.tick(LASTING_MS);

      expect(await leaveOut(nearVotes, kind)).to.equal(null);
    });
  }

  it('remembers a bounded number of holders', async () => {
    const isNewHolder = async (index: number): Promise<boolean> =>
      (await leaveOut([GRANTED, heldBy(`holder ${index}`)])) !== null;
    for (let index = 0; index <= 1000; index += 1) await isNewHolder(index);

    time.tick(LASTING_MS);

    expect([await isNewHolder(1), await isNewHolder(0)]).to.deep.equal([false, true]);
  });
});

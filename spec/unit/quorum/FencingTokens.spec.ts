import { expect } from 'chai';
import { MasterError } from '../../../lib/protocol/errors';
import type { Script, ScriptArgument } from '../../../lib/protocol/Script';
import { NOT_ADMITTED_REPLY, ROUND_LIMIT_MS } from '../../../lib/protocol/constants';
import { WRITE_FENCING_TOKEN } from '../../../lib/protocol/fencing';
import { ACQUIRE_MUTEX } from '../../../lib/protocol/lockKinds';
import { FencingTokens } from '../../../lib/quorum/FencingTokens';
import { type JointQuorumCheck, Rounds } from '../../../lib/quorum/Rounds';
import { FakeMaster } from './FakeMaster';

const TTL_MS = 1_000;
const VALID_FOR_MS = TTL_MS - 10 - 2;

/** The first proposal, which comes from the clock. */
const PROPOSAL = 100;

class FencingMaster extends FakeMaster {
  /** Null for a master whose verdict on a proposal is unreadable. */
  highest: number | null = 0;
  /** A higher proposal is refused, because it is too far ahead of the master's clock. */
  limit = Infinity;
  /** Runs when the master gets the second round, and may throw to make it fail. */
  onSecondRound: () => void = () => {};
  hadSecondRound = false;

  override async run(script: Script, numKeys: number, args: readonly ScriptArgument[]): Promise<unknown> {
    if (script === WRITE_FENCING_TOKEN) return this.#write(Number(args[numKeys + 1]));
    const reply = await super.run(script, numKeys, args);
    if (script !== ACQUIRE_MUTEX || reply !== 1) return reply;
    const proposal = Number(args[numKeys + 2]);
    const isRefused = this.highest === null || proposal <= this.highest || proposal > this.limit;
    if (isRefused) return [1, 'refused', String(this.highest)];
    this.highest = proposal;
    return [1, 'accepted'];
  }

  #write(token: number): unknown {
    this.hadSecondRound = true;
    this.onSecondRound();
    if (!this.isAdmitted) return [NOT_ADMITTED_REPLY];
    if (this.tokens.size === 0) return ['gone'];
    this.highest = Math.max(this.highest ?? 0, token);
    return ['accepted'];
  }
}

describe('The fencing token of an attempt', () => {
  let masters: readonly [FencingMaster, FencingMaster, FencingMaster];
  let a: FencingMaster, b: FencingMaster, c: FencingMaster;
  let nowMs: number;
  let hasJointQuorum: JointQuorumCheck;
  /** Why each master's vote did not count in the latest attempt, or else that vote. */
  let reasons: readonly unknown[];

  beforeEach(() => {
    masters = [new FencingMaster('a', 0), new FencingMaster('b', 1), new FencingMaster('c', 2)];
    [a, b, c] = masters;
    nowMs = 0;
    hasJointQuorum = () => true;
  });

  /** Makes one attempt, and returns its fencing token, or how it has failed. */
  async function acquire(ttlMs = TTL_MS): Promise<number | string | null> {
    const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
    const settings = { driftFactor: 0.01, nodeTimeoutMs: 0, owner: 'us' };
    const rounds = new Rounds(masters, 2, settings, false, clock, hasJointQuorum);
    const result = await new FencingTokens(rounds, masters, 2, clock, () => PROPOSAL).acquire(['key'], ttlMs, null, {});
    await rounds.waitUntilIdle();
    const masterVotes = result.kind === 'granted' ? [] : result.masterVotes;
    reasons = masterVotes.map(({ vote }) => (vote?.kind === 'none' ? vote.error.kind : vote?.kind));
    return result.kind === 'granted' ? result.fencingToken : result.kind;
  }

  function failSecondRoundOn(...failing: readonly FencingMaster[]): void {
    for (const master of failing) {
      master.onSecondRound = () => {
        throw new MasterError(master.address, 'unreachable', 'reset');
      };
    }
  }

  it('is the proposal, without a second round, if a quorum accepts that', async () => {
    c.state = 'unavailable';

    expect(await acquire()).to.equal(PROPOSAL);
    expect(masters.some((master) => master.hadSecondRound)).to.equal(false);
  });

  it('is not issued for a lock that is taken', async () => {
    for (const master of masters) master.tokens.set('key', 'theirs');

    expect(await acquire()).to.equal('taken');
  });

  it('is above the highest one of the quorum, even if a minority accepts a lower proposal', async () => {
    b.highest = 500;
    c.tokens.set('key', 'theirs');

    expect(await acquire()).to.equal(501);
    expect([a.highest, b.highest]).to.eql([501, 501]);
  });

  it('is above the highest one of a master that accepts the proposal, if another finds that too far ahead', async () => {
    a.highest = PROPOSAL - 1;
    b.limit = PROPOSAL - 1;
    c.state = 'unavailable';

    expect(await acquire()).to.equal(PROPOSAL + 1);
  });

  it('is not derived from the highest ones of fewer masters than a quorum', async () => {
    b.highest = c.highest = null;

    expect(await acquire()).to.equal('no-quorum');
  });

  it('is not the proposal if the masters that accept it are no joint quorum', async () => {
    c.highest = 500;
    hasJointQuorum = (participants) => participants()[0].some(({ address }) => address === 'c');

    expect(await acquire()).to.equal(501);
  });

  describe('that needs a second round', () => {
    beforeEach(() => masters.forEach((master) => (master.highest = 500)));

    it('is issued although one master fails, and the lock stays held', async () => {
      failSecondRoundOn(a);

      expect(await acquire()).to.equal(501);
      expect(masters.map(({ tokens }) => tokens.size)).to.eql([1, 1, 1]);
    });

    it('is not issued if only a minority stores it, and the lock is then released', async () => {
      failSecondRoundOn(a, b);

      expect(await acquire()).to.equal('no-quorum');
      expect(masters.map(({ tokens }) => tokens.size)).to.eql([0, 0, 0]);
    });

    it('revokes the admission of a master that rejects the proof in that round', async () => {
      const revoked: string[] = [];
      for (const master of masters) master.revokeAdmission = () => void revoked.push(master.address);
      a.onSecondRound = () => (a.isAdmitted = false);

      expect(await acquire()).to.equal(501);
      expect(revoked).to.eql(['a']);
    });

    it('does not count a master that has got a new incarnation meanwhile', async () => {
      failSecondRoundOn(a);
      b.onSecondRound = () => b.incarnation.discardVotesInFlight();

      expect(await acquire()).to.equal('no-quorum');
      expect(reasons).to.eql(['unreachable', 'failover', 'granted']);
    });

    it('is not issued if the masters that store it are no joint quorum', async () => {
      hasJointQuorum = () => !a.hadSecondRound;

      expect(await acquire()).to.equal('no-quorum');
      expect(reasons).to.eql(['quarantined', 'quarantined', 'quarantined']);
    });

    it('is issued while a little of the validity is left', async () => {
      a.onSecondRound = () => (nowMs = VALID_FOR_MS - 1);

      expect(await acquire()).to.equal(501);
    });

    it('is not issued for a lock whose validity has run out meanwhile', async () => {
      a.onSecondRound = () => (nowMs = VALID_FOR_MS);

      expect(await acquire()).to.equal('no-quorum');
    });

    it('is not issued if that round has reached the round limit', async () => {
      a.onSecondRound = () => (nowMs = ROUND_LIMIT_MS);

      expect(await acquire(10 * ROUND_LIMIT_MS)).to.equal('no-quorum');
      expect(reasons).to.eql(['late', 'late', 'late']);
    });
  });
});

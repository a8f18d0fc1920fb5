import { expect } from 'chai';
import { useFakeTimers, type SinonFakeTimers } from 'sinon';
import { KeyReservations } from '../../../../lib/acquire/attempts/KeyReservations';
import type { Refusal } from '../../../../lib/protocol/refusal';
import type { FailedAttempt } from '../../../../lib/quorum/roundResults';
import { budgetOf } from '../../../support/budgets';
import { refusalOfKeys, refusalWith } from '../../../support/refusals';

const since = (startedMs: number) => budgetOf(null, {}, startedMs);
const refusedWith = (vote: Refusal): FailedAttempt => ({ kind: 'taken', masterVotes: [{ address: 'm', vote }] });

describe('The free keys of a multi-key call that waits for another key', () => {
  let clock: SinonFakeTimers;
  beforeEach(() => {
    clock = useFakeTimers({ toFake: ['performance'], now: 0 });
    clock.tick(1000);
  });
  afterEach(() => clock.restore());

  /** Simulates an attempt that finds a key held by `holderId`. Returns when the reservation of the free keys ends. */
  function failAttempt(reservations: KeyReservations, holderId: string, waitStartedMs = 500): number {
    reservations.nextRequest(since(waitStartedMs), false);
    reservations.onContended(refusedWith(refusalWith({ holderId: holderId || null })), false);
    return reservations.reservedUntilMs;
  }

  it('are reserved for half of the time waited so far, once the other key has changed hands', () => {
    const reservations = new KeyReservations(true);
    expect(failAttempt(reservations, 'first')).to.equal(Infinity);
    expect(failAttempt(reservations, 'first')).to.equal(Infinity);
    expect(failAttempt(reservations, 'second')).to.equal(1250);
    expect(reservations.nextRequest(since(500), false)).to.eql({
      reserveMs: 250,
      slowHolderId: 'first',
      localWaitMs: 500,
      hasYielded: false,
    });
  });

  it('are reserved for at least 3 ms and at most 10 s', () => {
    for (const [waitStartedMs, reserveMs] of [
      [999, 3],
      [-99_000, 10_000],
    ] as const) {
      const reservations = new KeyReservations(true);
      failAttempt(reservations, 'first');
      expect(reservations.nextRequest(since(waitStartedMs), false).reserveMs).to.equal(reserveMs);
    }
  });

  it('are not reserved for the time spent in line if a local call holds one of the keys', () => {
    const reservations = new KeyReservations(true);
    failAttempt(reservations, 'first');
    failAttempt(reservations, 'first');
    clock.tick(40);
    expect(reservations.nextRequest(since(500), true).reserveMs).to.equal(20);
  });

  it('are given up at once in a crowd if the readers of the other key were there at the first refusal', () => {
    const reservations = new KeyReservations(true);
    reservations.onContended(refusedWith(refusalOfKeys('shop,2 1234', { holderId: 'shop' })), true);
    reservations.nextRequest(since(500), false);
    reservations.onContended(refusedWith(refusalOfKeys(',2 1234', { holderId: 'reader' })), true);
    expect(reservations.reservedUntilMs).to.equal(performance.now());
  });

  it('are not reserved for longer by a retry that meets the same holder', () => {
    const reservations = new KeyReservations(true);
    failAttempt(reservations, 'first');
    failAttempt(reservations, 'second');
    clock.tick(30);
    expect(failAttempt(reservations, 'second', 530)).to.equal(1250);
  });

  it('are no longer reserved against a holder that has outlasted a reservation', () => {
    const reservations = new KeyReservations(true);
    failAttempt(reservations, 'first');
    failAttempt(reservations, 'second');
    clock.tick(250);
    expect(failAttempt(reservations, 'second')).to.equal(Infinity);
    expect(reservations.nextRequest(since(500), false).slowHolderId).to.equal('second');
    expect(failAttempt(reservations, 'third')).to.be.below(Infinity);
  });

  it('are not reserved if the holder is unknown, or if the call wants only one key', () => {
    const reservations = new KeyReservations(true);
    failAttempt(reservations, 'first');
    expect(failAttempt(reservations, '')).to.equal(Infinity);
    const singleKey = new KeyReservations(false);
    failAttempt(singleKey, 'first');
    expect(failAttempt(singleKey, 'second')).to.equal(Infinity);
  });
});

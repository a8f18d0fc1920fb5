import { mock } from 'node:test';
import { expect } from 'chai';
import sinon from 'sinon';
import { atEndOfTurn } from '../../../lib/runtime/deferral';
import { nextTick, TIMERS } from '../../support/fakeTimers';

describe('atEndOfTurn', () => {
  afterEach(() => {
    sinon.restore();
    mock.reset();
  });

  /** The order of its callback and of another callback of the same turn. */
  async function order(replace: () => unknown): Promise<readonly string[]> {
    const calls: string[] = [];
    setImmediate(() => calls.push('other'));
    replace();
    atEndOfTurn(() => calls.push('deferred'));
    await nextTick();
    return calls;
  }

  it('waits for the other callbacks of the turn', async () => {
    expect(await order(() => {})).to.eql(['other', 'deferred']);
  });

  const replacements = {
    "Sinon's fake timers": () => sinon.useFakeTimers({ toFake: TIMERS }),
    'a fake with another name': () => sinon.stub(globalThis, 'setImmediate').value(function fake() {}),
    'a stub of Sinon': () => sinon.stub(globalThis, 'setImmediate'),
    'a stub of node:test': () => mock.method(globalThis, 'setImmediate', () => {}),
    'a missing setImmediate': () => sinon.stub(globalThis, 'setImmediate').value(undefined),
  };
  for (const [name, replace] of Object.entries(replacements)) {
    it(`waits only for the end of the tick with ${name}`, async () => {
      expect(await order(replace)).to.eql(['deferred', 'other']);
    });
  }
});

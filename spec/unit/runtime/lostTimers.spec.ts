import { mock } from 'node:test';
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import { doTimersFire } from '../../../lib/runtime/lostTimers';

describe('Timers are expected to fire by themselves', () => {
  const sandbox = createSandbox();
  afterEach(() => {
    mock.timers.reset();
    sandbox.restore();
  });

  /** Like the wrapper of a monitoring agent, it passes every call on. */
  function wrapSetTimeout(marks: object): void {
    const original = setTimeout;
    const wrapper = (onDue: () => void, ms: number): unknown => original(onDue, ms);
    sandbox.replace(globalThis, 'setTimeout', Object.assign(wrapper, marks) as typeof setTimeout);
  }

  it('if setTimeout is native, or only wrapped', () => {
    expect(doTimersFire()).to.equal(true);
    wrapSetTimeout({});
    expect(doTimersFire()).to.equal(true);
  });

  for (const [title, install] of Object.entries({
    'Sinon fakes setTimeout alone': () => sandbox.useFakeTimers({ toFake: ['setTimeout'] }),
    'Sinon fakes setImmediate alone': () => sandbox.useFakeTimers({ toFake: ['setImmediate'] }),
    'node:test fakes setTimeout alone': () => mock.timers.enable({ apis: ['setTimeout'] }),
    'setTimeout is a mock function, as with the legacy timers of Jest': () => wrapSetTimeout({ mock: {} }),
  })) {
    it(`unless ${title}`, () => {
      install();
      expect(doTimersFire()).to.equal(false);
    });
  }
});

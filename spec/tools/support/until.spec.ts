import { expect } from 'chai';
import { blockEventLoop } from '../../support/block';
import { until } from '../../support/until';

describe('until', () => {
  it('resolves as soon as the condition is true', async () => {
    let checks = 0;
    await until(() => ++checks > 0, 'at once');
    expect(checks).to.equal(1);
    await until(async () => ++checks > 4, 'later');
    expect(checks).to.equal(5);
  });

  it('continues after an error in the condition', async () => {
    let checks = 0;
    await until(() => {
      if (++checks < 3) throw new Error('not yet');
      return true;
    }, 'eventually');
    expect(checks).to.equal(3);
  });

  it('checks once more after the timeout, since the process may have stalled', async () => {
    let checks = 0;
    await until(
      () => {
        if (++checks === 1) blockEventLoop(30);
        return checks === 2;
      },
      'the second check',
      20,
    );
    expect(checks).to.equal(2);
  });

  it('rejects with its description, and with the last error as the cause', async () => {
    const error = await failure(until(() => false, 'pigs fly', 20));
    expect(error.message).to.equal('not within 20 ms: pigs fly');
    expect(error.cause).to.equal(undefined);

    const cause = new Error('no wings');
    expect((await failure(until(() => Promise.reject(cause), 'pigs fly', 20))).cause).to.equal(cause);
  });
});

async function failure(promise: Promise<unknown>): Promise<Error> {
  const error = await promise.catch((reason: unknown) => reason);
  if (error instanceof Error) return error;
  throw new Error('it did not fail');
}

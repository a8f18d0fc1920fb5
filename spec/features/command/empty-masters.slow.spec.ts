import { expect } from 'chai';
import type { LockStatus } from '../../../lib';
import { addressesOf, collectWarnings, useLocks, useMasters } from '../../support/locks';
import { urisOf, useCommand, type Ended } from '../../support/command';

describe('The subcommands for operators, on two empty masters', function () {
  // Every command starts a Node process, which is slow on a busy machine.
  this.timeout(300_000);
  const masters = useMasters(3);
  const locks = useLocks(Infinity);
  // Both the command and the lock wait for the third master for half of connect_timeout.
  const timeouts = { node_timeout: 1_500, connect_timeout: 3_000 };
  const start = useCommand(() => urisOf(masters), timeouts);
  const run = (...args: readonly string[]): Promise<Ended> => start(args).ended;
  const ADVICE =
    /either new or has lost its data.* If the masters are new, .* If they have been in use, .*restart_guard plus 20 s/;

  /** Runs a subcommand, and checks that it has left the masters so that the next one still cannot tell what they are. */
  async function expectOnlyLooks(...args: readonly string[]): Promise<void> {
    const { code, output, errors } = await run(...args);
    expect(output + errors).to.match(ADVICE);
    expect(code).to.equal(69);

    const { canLock, masters: states } = JSON.parse((await run('status', '--json')).output) as LockStatus;
    expect(canLock).to.equal(false);
    for (const { lastError } of states.slice(0, 2)) expect(lastError).to.match(ADVICE);
  }

  for (const args of [['status'], ['status', '--all'], ['inspect', 'key'], ['list'], ['release', 'key', '--force']]) {
    it(`do not set them up while the third is dead, and say what to do: ${args.join(' ')}`, async () => {
      await masters[2]?.kill();

      await expectOnlyLooks(...args);
    });
  }

  it('do not set them up while the third hangs', async () => {
    await masters[2]?.pause();

    await expectOnlyLooks('status');
  });

  it('leave it to the first lock to set them up without the third', async () => {
    await masters[2]?.kill();
    expect((await run('status')).code).to.equal(69);
    const lock = locks.create({ connections: addressesOf(masters), options: timeouts }, collectWarnings([]));
    await lock.mutex('key').acquire({ timeout: 10_000 });

    expect((await run('status')).code).to.equal(0);
  });

  it('set them up if the third is reachable and empty too', async () => {
    expect((await run('status', '--all')).code).to.equal(0);
  });
});

import { expect } from 'chai';
import { GUARD_MS, hasKey, useVirtualMasters } from '../../support/virtualMasters';
import { rejectionOf } from '../../support/waiting';

/** More calls than a process may have rounds in flight. */
const BURST = 300;
const REPLY_DELAY_MS = 1_000;

describe('A call that waits because all rounds of its process are in use', () => {
  const masters = useVirtualMasters();

  it('throws the reason of its signal before any round has ended', async () => {
    // No round may end by a timeout while the replies are delayed.
    const lock = await masters.open({ ttl: GUARD_MS, node_timeout: 4 * REPLY_DELAY_MS }, 1);
    const server = masters.at(0);
    masters.delayReplies(server, REPLY_DELAY_MS);
    let grants = 0;
    const burst = Array.from({ length: BURST }, async (_, index) => {
      await lock.mutex(`burst/${index}`).acquire();
      grants += 1;
    });
    const controller = new AbortController();
    const rejection = rejectionOf(lock.mutex('key').acquire({ signal: controller.signal }));
    await masters.advance(REPLY_DELAY_MS / 2);
    expect(hasKey(server, 'burst/0'), 'the burst has reached the master').to.equal(true);
    expect(hasKey(server, 'key'), 'the last call has reached the master').to.equal(false);

    const reason = new Error('the request was cancelled');
    controller.abort(reason);
    const error = await masters.run(rejection);
    const earlierGrants = grants;
    await masters.run(Promise.all(burst));

    expect(error).to.equal(reason);
    expect(earlierGrants, 'rounds that ended before the call did').to.equal(0);
    expect(hasKey(server, 'key'), 'the cancelled call has left a lock').to.equal(false);
  });
});

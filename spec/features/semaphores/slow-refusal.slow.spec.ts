import { expect } from 'chai';
import { createSandbox } from 'sinon';
import { blockEventLoop } from '../../support/block';
import { GENEROUS_TIMEOUTS, LONG, useLocks, useMasters, useProxies } from '../../support/locks';

const NODE_TIMEOUT_MS = 1_500;

describe('A semaphore with a free permit, whose first refusal takes longer than node_timeout', () => {
  const sandbox = createSandbox();
  afterEach(() => sandbox.restore());
  const locks = useLocks();
  const masters = useMasters(1);
  const proxies = useProxies(masters);
  const options = { ...GENEROUS_TIMEOUTS, node_timeout: NODE_TIMEOUT_MS };

  beforeEach(async () => {
    // Every call then asks for the first permit first, and that one is taken.
    sandbox.stub(Math, 'random').returns(0);
    const other = await locks.opener(masters)();
    await other.semaphore('exports', 2, { ttl: LONG }).acquire();
  });

  it('grants it after a firewall has dropped the idle connection', async () => {
    const semaphore = (await locks.opener(proxies, options)()).semaphore('exports', 2);
    await new Promise((resolve) => setTimeout(resolve, NODE_TIMEOUT_MS + 100));
    proxies[0]?.halfOpen();

    expect(await semaphore.tryAcquire()).not.to.equal(null);
  });

  for (const timeout of [0, 100]) {
    it(`grants it after a stall of this process, with a timeout of ${timeout} ms`, async () => {
      const acquiring = (await locks.opener(masters, options)()).semaphore('exports', 2, { timeout }).acquire();
      await new Promise((resolve) => process.nextTick(resolve));
      blockEventLoop(NODE_TIMEOUT_MS + 100);

      expect((await acquiring).isValid()).to.equal(true);
    });
  }
});

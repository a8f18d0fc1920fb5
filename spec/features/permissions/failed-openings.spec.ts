import { expect } from 'chai';
import { Redis } from 'ioredis';
import { spy } from 'sinon';
import { RedisLock, Redlock } from '../../../lib';
import { collectWarnings, GENEROUS_TIMEOUTS, LONG } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { until } from '../../support/until';
import { rejectionOf } from '../../support/waiting';

describe('The warning of a lock that cannot open', () => {
  let server: RedisServer;
  let lock: RedisLock;
  let uri: string;
  let warnings: string[];
  const options = { ...GENEROUS_TIMEOUTS, logger: { warn: (line: string) => warnings.push(line), error: () => {} } };
  const countIn = (lines: readonly string[]): number => lines.filter((line) => line.includes('cannot vote')).length;
  const setRules = (...rules: string[]): Promise<unknown> => server.command('ACL', 'SETUSER', 'app', ...rules);
  const failToOpen = (): Promise<unknown> => rejectionOf(lock.open(null));

  before(async () => {
    server = await RedisServer.start();
    uri = `redis://app:secret@127.0.0.1:${server.port}`;
  });
  beforeEach(async () => {
    warnings = [];
    lock = new RedisLock(uri, options);
    await setRules('reset', 'on', '>secret', '~app:*', '+@all');
  });
  afterEach(() => lock.close(null));
  after(() => server.stop());

  it('is logged once for all calls and retries of the drop-in class', async () => {
    const increment = spy();
    const redlock = new Redlock([new Redis(uri)], {
      retryCount: 2,
      retryDelay: 1,
      retryJitter: 0,
      options: { ...options, counters: { increment } },
    });
    try {
      // After the first failure, a call does not wait for the opening that it starts.
      await until(async () => {
        await rejectionOf(redlock.acquire(['app:1'], LONG));
        return increment.args.filter(([name, step]) => String(name).includes('unavailable') && step === 1).length >= 3;
      }, 'three openings have failed');
      expect(countIn(warnings)).to.equal(1);
    } finally {
      await redlock.quit();
    }
  });

  it('is logged again for another cause, a new configuration or a new logger', async () => {
    await failToOpen();
    await setRules('off');
    await failToOpen();
    lock.configure({ connections: [uri], options });
    await failToOpen();
    expect(countIn(warnings)).to.equal(3);

    const ofNewLogger: string[] = [];
    lock.setReferences(collectWarnings(ofNewLogger));
    await failToOpen();
    expect(countIn(ofNewLogger)).to.equal(1);
  });

  it('is logged again if its cause returns after the lock has opened', async () => {
    await setRules('off', '~*');
    await failToOpen();
    await setRules('on');
    await lock.open(null);
    await setRules('off');
    await server.command('CLIENT', 'KILL', 'USER', 'app');

    await until(() => warnings.filter((line) => line.includes('WRONGPASS')).length === 2, 'it is logged again');
  });

  it('is logged again after the lock has opened and closed, if it is about a setting', async () => {
    await setRules('~*');
    lock.configure({ connections: [uri], connection: 'redis://unused', options });
    await lock.open(null);
    await lock.close(null);
    await lock.open(null);

    expect(warnings.filter((line) => line.includes('connection is ignored'))).to.have.lengthOf(2);
  });

  it('does not keep an open lock from repeating its warnings', async () => {
    await setRules('~*');
    for (let round = 0; round < 2; round += 1) {
      const lease = await lock.mutex('key').acquire();
      await server.command('DEL', 'key');
      await lease.release();
    }

    expect(warnings.filter((line) => line.includes('already gone'))).to.have.lengthOf(2);
  });
});

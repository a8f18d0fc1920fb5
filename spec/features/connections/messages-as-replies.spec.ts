import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { addressesOf, collectWarnings, GENEROUS_TIMEOUTS, LONG, useLocks } from '../../support/locks';
import { StickyProxy } from '../../support/StickyProxy';
import { until } from '../../support/until';
import { attempt, serverAt, useServers } from '../../support/admission';

const PUSH = '>3\r\n$7\r\nmessage\r\n';

/** Apache Kvrocks accepts RESP3, but sends pub/sub messages as plain arrays. The proxy does the same to a real Redis. */
describe('A server that sends pub/sub messages in the form of replies', function () {
  this.timeout(300_000);

  const locks = useLocks();
  const servers = useServers(1);
  let proxy: StickyProxy;
  let warnings: string[];
  let lock: RedisLock;
  /** A message as this server would send it to `lock`. */
  let message: Buffer;

  const channels = async (): Promise<readonly string[]> =>
    (await serverAt(servers, 0).command('PUBSUB', 'CHANNELS')) as readonly string[];

  beforeEach('a lock that has subscribed', async () => {
    proxy = await StickyProxy.start(serverAt(servers, 0).port);
    warnings = [];
    lock = await locks.open(
      { connections: addressesOf([proxy]), options: GENEROUS_TIMEOUTS },
      collectWarnings(warnings),
    );
    const holder = await locks.open({ connections: addressesOf(servers) });
    await holder.acquireLock(null, 'held', LONG);
    await lock.acquireLock(null, 'held', LONG, 100).catch(() => {});
    await until(async () => (await channels()).length === 1, 'the lock has subscribed');
    const [channel = ''] = await channels();
    message = Buffer.from(`*${PUSH.slice(1)}$${channel.length}\r\n${channel}\r\n$1\r\nx\r\n`);
  });
  afterEach('stop the proxy', async () => {
    await lock.close(null);
    await proxy.close();
  });

  function sendMessageBeforeNextReply(): void {
    proxy.rewrite = (chunk) => {
      proxy.rewrite = (later) => later;
      return Buffer.concat([message, chunk]);
    };
  }

  it('does not pass the grant of one key to the caller of another', async () => {
    sendMessageBeforeNextReply();
    const [, held] = await Promise.all([attempt(lock, 'free'), attempt(lock, 'held')]);

    expect(held).to.not.equal(true);
  });

  it('is not subscribed to again, with one warning, after a message arrived on an idle connection', async () => {
    proxy.rewrite = (chunk) => Buffer.from(chunk.toString('latin1').replaceAll(PUSH, `*${PUSH.slice(1)}`), 'latin1');
    await serverAt(servers, 0).command('PUBLISH', (await channels())[0] ?? '', 'x');
    await until(() => lock.getStatus().masters[0]?.lastError !== null, 'the connection is dropped');
    await until(async () => (await attempt(lock, 'free')) === true, 'the lock works again');
    await lock.acquireLock(null, 'held', LONG, 100).catch(() => {});

    expect(await channels()).to.deep.equal([]);
    expect(warnings.filter((warning) => warning.includes('poll'))).to.have.length(1);
  });
});

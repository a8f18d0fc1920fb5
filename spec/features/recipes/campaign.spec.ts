import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { ConfigException, InvalidStateException } from 'pip-services4-commons-node';
import { createClient } from 'redis';
import { campaign, type Leadership, type RedisLock } from '../../../lib';
import { TcpProxy } from '../../support/TcpProxy';
import { until } from '../../support/until';
import {
  addressesOf,
  DEFAULT_TTL_MS,
  existsOnNone,
  LONG,
  thrownBy,
  GENEROUS_TIMEOUTS,
  useLocks,
  useMasters,
} from '../../support/locks';

describe('A campaign', () => {
  const locks = useLocks(DEFAULT_TTL_MS);
  const masters = useMasters(3);
  const config = () => ({ connections: addressesOf(masters), options: GENEROUS_TIMEOUTS });

  it('rejects a first argument that is not a mutex, and a second that is not a function', async () => {
    const lock = locks.create(config());
    const lead = (): void => {};

    await thrownBy(campaign('leader' as never, lead), ConfigException, 'BAD_OPTION');
    await thrownBy(campaign(lock.mutex('leader'), undefined as never), ConfigException, 'BAD_OPTION');
  });

  /** Returns a leader callback that records when it starts and stops. Stopping takes one tick. */
  const recordingLeader =
    (events: string[], name: string) =>
    async ({ signal }: Leadership): Promise<void> => {
      events.push(`${name} leads`);
      await sleep(LONG, null, { signal }).catch(() => {});
      await new Promise((resolve) => setImmediate(resolve));
      events.push(`${name} has stopped`);
    };

  it('has one leader at a time, and the next one starts only after the previous one has stopped', async () => {
    const events: string[] = [];
    const processes = ['a', 'b', 'c'].map((name) => {
      const stop = new AbortController();
      const mutex = locks.create(config()).mutex('leader');
      return { name, stop, ended: campaign(mutex, recordingLeader(events, name), stop.signal) };
    });
    const order: string[] = [];
    for (
      let remaining = processes;
      remaining.length > 0;
      remaining = remaining.filter(({ name }) => !order.includes(name))
    ) {
      await until(() => events.length === 2 * order.length + 1, 'the next process leads');
      const leader = remaining.find(({ name }) => events.at(-1) === `${name} leads`) ?? expect.fail(events.join());
      order.push(leader.name);
      leader.stop.abort();
      await leader.ended;
    }

    expect(events).to.deep.equal(order.flatMap((name) => [`${name} leads`, `${name} has stopped`]));
    await until(() => existsOnNone(masters, 'leader'), 'the lock is free');
  });

  it('steps down before the next leader starts when its instance is closed with a drain', async () => {
    const [lock, next] = [locks.create(config()), locks.create(config())];
    const events: string[] = [];
    const ended = campaign(lock.mutex('leader'), recordingLeader(events, 'first'));
    await until(() => events.length === 1, 'the first process leads');
    const follows = campaign(next.mutex('leader'), recordingLeader(events, 'second'));
    await lock.close(null, { drain: LONG });
    await ended;
    await until(() => events.length === 3, 'the second process leads');
    await next.close(null);
    await follows;

    expect(events).to.deep.equal(['first leads', 'first has stopped', 'second leads', 'second has stopped']);
  });

  it('passes a fencing token to the callback, and stays the leader after the callback returns', async () => {
    const lock = locks.create(config());
    const tokens: number[] = [];
    const ended = campaign(lock.mutex('leader', { fencing: true }), ({ fencingToken }) => tokens.push(fencingToken));
    await until(() => tokens.length > 0, 'the process leads');

    expect(await locks.create(config()).mutex('leader').tryAcquire()).to.equal(null);
    await lock.close(null);
    await ended;
    expect(tokens).to.have.lengthOf(1);
  });

  it('aborts the leader while it still holds the lock, and leads again after the outage @real-masters', async () => {
    const lock = locks.create(config());
    const heldAtAbort: number[] = [];
    let terms = 0;
    const ended = campaign(lock.mutex('leader', { ttl: 6_000 }), ({ signal }) => {
      terms += 1;
      signal.addEventListener('abort', () => heldAtAbort.push(lock.getStatus().held));
    });
    await until(() => terms === 1, 'the process leads');
    await Promise.all(masters.map((master) => master.pause()));
    await until(() => heldAtAbort.length === 1, "the leader's signal is aborted");
    await Promise.all(masters.map((master) => master.resume()));
    await until(() => terms === 2, 'the process leads again');
    await lock.close(null);
    await ended;

    expect(heldAtAbort[0]).to.equal(1);
  });

  it("rejects with the leader's error, and releases the lock", async () => {
    const lock = locks.create(config());
    const error = new Error('application error');
    const ended = campaign(lock.mutex('leader'), async () => Promise.reject(error));

    expect(await ended.catch((thrown: unknown) => thrown)).to.equal(error);
    expect(await lock.mutex('leader').tryAcquire()).not.to.equal(null);
  });

  it('does not reject if the leader only throws because its signal was aborted', async () => {
    const lock = locks.create(config());
    let terms = 0;
    const ended = [
      async ({ signal }: Leadership) => sleep(LONG, null, { signal }),
      async ({ signal }: Leadership) =>
        new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error))),
    ].map((lead, index) =>
      campaign(lock.mutex(`leader ${index}`), (leadership) => {
        terms += 1;
        return lead(leadership);
      }),
    );
    await until(() => terms === 2, 'both campaigns lead');
    await lock.close(null);

    expect(await Promise.all(ended)).to.deep.equal([undefined, undefined]);
  });

  it('does not reject if its signal aborts a command in the queue of a redis client @real-masters', async () => {
    const { host, port } = masters[0] ?? expect.fail('there is no master');
    const proxy = await TcpProxy.start(port, host);
    const client = createClient({ url: `redis://127.0.0.1:${proxy.port}`, socket: { reconnectStrategy: 1 } });
    await client.on('error', () => {}).connect();
    await proxy.close();
    await until(() => !client.isReady, 'the client has lost its connection');
    const stop = new AbortController();
    const lead = ({ signal }: Leadership): Promise<unknown> => {
      const popping = client.withAbortSignal(signal).rPop('jobs');
      stop.abort();
      return popping;
    };
    const ended = campaign(locks.create(config()).mutex('leader'), lead, stop.signal);

    expect(await ended.finally(() => client.destroy())).to.equal(undefined);
  });

  it('keeps trying if no quorum is reachable at first', async () => {
    const lock: RedisLock = locks.create({ host: '127.0.0.1', port: 1, options: { connect_timeout: 50 } });
    let leads = false;
    const ended = campaign(lock.mutex('leader'), () => (leads = true));
    await until(() => lock.getStatus().masters.length === 1, 'open has failed');
    lock.configure(config());
    await until(() => leads, 'the process leads');
    await lock.close(null);
    await ended;
  });

  it('ends when the signal of its mutex aborts, whether it is leading or waiting', async () => {
    const stop = new AbortController();
    const events: string[] = [];
    const [first, second] = [locks.create(config()), locks.create(config())];
    const leads = campaign(first.mutex('leader', { signal: stop.signal }), recordingLeader(events, 'first'));
    await until(() => events.length === 1, 'the first process leads');
    const waits = campaign(second.mutex('leader', { signal: stop.signal }), recordingLeader(events, 'second'));
    await until(() => second.getStatus().waiters === 1, 'the second process waits');
    stop.abort();
    await until(() => events.length === 2, 'the leader has stopped');
    await Promise.all([leads, waits]);

    expect(events).to.deep.equal(['first leads', 'first has stopped']);
  });

  it("returns quietly if close makes one of the leader's calls fail", async () => {
    const lock = locks.create(config());
    const ended = campaign(lock.mutex('leader'), async () => {
      await lock.close(null);
      await lock.mutex('account').acquire();
    });

    expect(await ended).to.equal(undefined);
  });

  it('stays in the queue although options.retries is 0', async () => {
    await locks.create(config()).mutex('leader').acquire({ ttl: LONG });
    const lock = locks.create({ ...config(), options: { retries: 0 } });
    const ended = campaign(lock.mutex('leader'), () => {});
    await until(async () => (await lock.inspect('leader')).waiters.length === 1, 'the masters list the waiter');
    await lock.close(null);

    expect(await ended).to.equal(undefined);
  });

  it('throws NOT_OPENED after close', async () => {
    const lock = locks.create(config());
    await lock.close(null);

    await thrownBy(
      campaign(lock.mutex('leader'), () => {}),
      InvalidStateException,
      'NOT_OPENED',
    );
  });

  it('returns without leading if it is called while close waits for a holder', async () => {
    const lock = locks.create(config());
    const job = await lock.mutex('job').acquire();
    const closed = lock.close({ drain: LONG });
    await campaign(lock.mutex('leader'), () => expect.fail('it leads'));

    expect((await job.release()).kind).to.equal('released');
    await closed;
  });
});

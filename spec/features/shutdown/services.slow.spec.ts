/** Signals each kind of service while it is idle, busy or stuck, and while Redis is out of order. */
import { expect } from 'chai';
import { useMasters } from '../../support/locks';
import { startServers } from '../../support/masters';
import { limitToBeat } from '../../support/until';
import { KEEP_ALIVE_MS, type Work } from './programParts';
import {
  bodyOf,
  LARGE_SIZE,
  SHORT_DEADLINE,
  useRunningServices,
  type RunningService,
  type Start,
} from './RunningService';
import { clusterService, HTTP, leader, periodicJob, WEBSOCKET_SERVICE } from './services';

const SERVICES = Object.entries({
  'an HTTP service': HTTP,
  'a service with a WebSocket': WEBSOCKET_SERVICE,
  'a periodic job': periodicJob('shutDownOnSignal(lock, { stop: [() => clearInterval(timer)] });'),
  'a leader': leader('shutDownOnSignal(lock);', 'campaign(lock.mutex(KEY), lead).catch(console.error);'),
  'a cluster': clusterService('shutDownOnSignal(lock);'),
});

async function stopIdle(start: Start): Promise<void> {
  const service = await start();
  await service.signal();

  expect(await service.outcome(), `idle: ${service.process.output}`).to.deep.equal([0, false]);
}

async function stopRunning(start: Start, { calls, processes = 1 }: Work, signal: NodeJS.Signals, fails: boolean) {
  const service = await start({ DOUBLED: signal, FAILS: fails ? 'yes' : '' }, calls);
  await service.signal(signal);
  await service.process.printed('signalled twice');
  if (fails) await service.process.printed('the consumer is broken');
  expect(await service.isLocked(), `the lock is held after ${signal}`).to.equal(true);
  service.finishWork();

  const outcome = await service.outcome(limitToBeat(KEEP_ALIVE_MS));
  const { output } = service.process;
  expect(outcome, `running: ${output}`).to.deep.equal([fails ? 1 : 0, false]);
  expect(service.process.count('stopping\n'), output).to.equal(processes);
  if (!fails) expect(output).not.to.match(/error|exception|warning|shutdown/i);
  await service.expectWorkDone(calls);
}

/** A request whose client has gone has no response to wait for, so only its lock delays the exit. */
async function stopStuck(start: Start, { calls }: Work, isAbandoned: boolean): Promise<void> {
  const service = await start(SHORT_DEADLINE, calls);
  if (isAbandoned) service.disconnect();
  await service.signal();

  expect(await service.outcome(), `stuck: ${service.process.output}`).to.deep.equal([1, true]);
  expect(service.process.output).to.match(new RegExp(`The shutdown has timed out .* Locks held: "${service.key}"`));
}

/** The client's first request is in progress at the signal, and it sends the next as soon as it has the response. */
async function stopWithBusyClient(start: Start): Promise<void> {
  const service = await start();
  const agent = service.newAgent();
  const bodies = Promise.all([1, 2].map(() => bodyOf(service.request(agent))));
  await service.process.printed('working');
  await service.signal();
  await service.untilPortIsClosed();
  service.finishWork();

  // A refused connection is safe to repeat elsewhere. After a reset, the client could not tell whether its request has run.
  const [first, second] = await bodies;
  expect(first).to.equal('xxxx');
  expect(second).to.include('ECONNREFUSED');
  expect(await service.process.ended(), service.process.output).to.equal(0);
}

/** The response has been ended before the signal, but its client starts to read only afterwards. */
async function stopWithSlowClient(start: Start): Promise<void> {
  const service = await start({ RESULT_SIZE: String(LARGE_SIZE) });
  service.newSocket();
  service.finishWork();
  const response = service.request();
  await response;
  await service.signal();

  expect((await bodyOf(response)).length).to.equal(LARGE_SIZE);
  expect(await service.process.ended(limitToBeat(KEEP_ALIVE_MS)), service.process.output).to.equal(0);
}

describe('shutDownOnSignal', function () {
  this.timeout(600_000);
  const masters = useMasters(1, startServers);
  const build = useRunningServices(masters);
  const starts = new Map<string, Start>();

  function startOf(name: string, work: Work): Start {
    const start = starts.get(name) ?? build(work);
    starts.set(name, start);
    return start;
  }

  for (const [name, work] of SERVICES) {
    describe(`in ${name}`, () => {
      it('exits if idle, finishes its work despite a doubled signal or a failed step, and leaves stuck work its lock', async () => {
        const start = startOf(name, work);
        await Promise.all([
          stopIdle(start),
          stopRunning(start, work, 'SIGINT', false),
          stopRunning(start, work, 'SIGTERM', true),
          stopStuck(start, work, false),
        ]);
      });

      if (work.protocol !== 'http') return;
      it('leaves stuck work its lock after the client has gone', () => stopStuck(startOf(name, work), work, true));

      // `repository/manual/shutdown` runs these clients against each service that has a single process.
      if (work.processes === undefined) return;
      it('finishes the requests of a busy client and a slow one', async () => {
        const start = startOf(name, work);
        await Promise.all([stopWithBusyClient(start), stopWithSlowClient(start)]);
      });
    });
  }

  // All services share one test, so that `node_timeout` has to pass only once.
  for (const [state, fault] of [
    ['down', 'kill'],
    ['hung', 'pause'],
  ] as const) {
    it(`finishes the running work of each kind of service, and exits with 0, while Redis is ${state}`, async () => {
      const variables = { NODE_TIMEOUT: '5000' };
      const idle: RunningService[] = [];
      const busy: RunningService[] = [];
      for (const [name, work] of SERVICES) {
        const start = startOf(name, work);
        const pair = await Promise.all([start(variables), start(variables, 1)]);
        idle.push(pair[0]);
        busy.push(pair[1]);
      }
      await masters[0]?.[fault]();
      await Promise.all([...idle, ...busy].map((service) => service.signal()));
      for (const service of busy) service.finishWork();

      for (const { process } of [...idle, ...busy]) expect(await process.ended(), process.output).to.equal(0);
      for (const service of busy) await service.expectWorkDone(1);
    });
  }
});

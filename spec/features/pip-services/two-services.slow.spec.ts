/**
 * The services have the default timeouts, so a busy machine can cause outages of its own. The spec therefore decides
 * when each piece of work ends, and asserts nothing about how long a call takes.
 */
import { join } from 'node:path';
import { expect } from 'chai';
import { Child } from '../../support/Child';
import { useMasters } from '../../support/locks';
import { startServers } from '../../support/masters';
import { sleep } from '../../support/sleep';
import { PATIENT_MS, until } from '../../support/until';
import { waitersOn } from '../../support/waiting';
import type { Command, Report } from './orderService';

const KEY = 'orders/17';

/** Three times as long as the configured retries take. */
const BEYOND_RETRIES_MS = 1_000;

type Service = Child<Command>;

describe('The documented example with its default retries written out, in two processes', () => {
  const masters = useMasters(3, startServers);
  const services: Service[] = [];
  /** The requests that have the lock and have not been told to finish, with their service. */
  const working = new Map<string, Service>();
  const states = new Map<Service, 'opened' | 'closed'>();
  let overlaps: string[];
  let results: Record<string, string>;
  let first: Service;
  let second: Service;

  function record(service: Service, report: Report): void {
    if (report.kind === 'answered') results[report.traceId] = report.result;
    else if (report.kind === 'working') {
      for (const other of working.keys()) overlaps.push(`${report.traceId} began during ${other}`);
      working.set(report.traceId, service);
    } else states.set(service, report.kind);
  }

  async function startService(): Promise<Service> {
    const uris = masters.map(({ uri }) => uri);
    const service: Service = new Child(join(__dirname, 'orderService.ts'), uris);
    services.push(service);
    service.process.on('message', (report: Report) => record(service, report));
    await until(() => states.has(service), 'the service has opened its lock', PATIENT_MS);
    return service;
  }

  const hasLeftTheWait = (traceId: string): boolean => working.has(traceId) || traceId in results;

  /** Sends a request, and waits until it has the lock, has failed, or is in a wait queue. */
  async function send(service: Service, traceId: string): Promise<void> {
    const isQueued = async (): Promise<boolean> =>
      (await Promise.all(masters.map((master) => waitersOn(master, KEY)))).some(({ length }) => length > 0);
    await service.send({ do: 'charge', traceId });
    await until(async () => hasLeftTheWait(traceId) || (await isQueued()), `${traceId} has asked for the lock`);
  }

  /** Lets each request finish as soon as it has the lock, until this many have been answered. */
  async function finishUntilAnswered(count: number): Promise<void> {
    await until(async () => {
      for (const [traceId, service] of [...working]) {
        working.delete(traceId);
        await service.send({ do: 'finish', traceId });
      }
      return Object.keys(results).length >= count;
    }, `${count} requests have been answered`);
  }

  function expectChargedInTurn(...traceIds: readonly string[]): void {
    const charged = Object.fromEntries(traceIds.map((traceId) => [traceId, 'charged']));
    expect({ overlaps, results }).to.deep.equal({ overlaps: [], results: charged });
  }

  beforeEach('start the services, and let the first one take the lock', async () => {
    [overlaps, results] = [[], {}];
    working.clear();
    [first, second] = [await startService(), await startService()];
    await first.send({ do: 'charge', traceId: 'holder' });
    await until(() => working.has('holder'), 'the first request has the lock');
  });
  afterEach('stop the services', () => Promise.all(services.splice(0).map((service) => service.kill())));

  it('serves requests one at a time that have to wait for longer than the retries', async () => {
    for (const traceId of ['b1', 'b2', 'b3']) await send(second, traceId);
    for (const traceId of ['a1', 'a2', 'a3']) await first.send({ do: 'charge', traceId });
    await sleep(BEYOND_RETRIES_MS);
    await finishUntilAnswered(7);

    expectChargedInTurn('holder', 'a1', 'a2', 'a3', 'b1', 'b2', 'b3');
  });

  it('keeps the result of work that ends while the masters stall, and serves the waiter afterwards', async () => {
    await send(second, 'waiter');
    await Promise.all(masters.map((master) => master.pause()));
    await finishUntilAnswered(1);
    await Promise.all(masters.map((master) => master.resume()));
    await finishUntilAnswered(2);

    expectChargedInTurn('holder', 'waiter');
  });

  it('keeps the lock and the result of work that outlasts the close of its component', async () => {
    await first.send({ do: 'close' });
    await until(() => states.get(first) === 'closed', 'the first service has closed its lock');
    await send(second, 'waiter');
    await sleep(BEYOND_RETRIES_MS);
    await finishUntilAnswered(1);
    // The closed service cannot release. This stands for the rest of its TTL.
    await Promise.all(masters.map((master) => master.command('PEXPIRE', KEY, 1)));
    await finishUntilAnswered(2);

    expectChargedInTurn('holder', 'waiter');
  });
});

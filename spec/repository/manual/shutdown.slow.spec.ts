/**
 * Starts each kind of service of docs/shutdown.md once, with the options of its row, and signals it while it is busy. The
 * rules that do not depend on a row's options are in spec/features/shutdown.
 */
import { expect } from 'chai';
import { KEEP_ALIVE_MS } from '../../features/shutdown/programParts';
import { bodyOf, LARGE_SIZE, useRunningServices, type RunningService } from '../../features/shutdown/RunningService';
import { useMasters } from '../../support/locks';
import { limitToBeat } from '../../support/until';
import { Programs } from './programs';
import { callFor, OPTIONS, PAGE } from './shutdownPage';
import { ENDLESS_WORK, WORK } from './shutdownWork';

/** These frameworks are too large to install for a spec. Their rows pass a plain server of `node:http`. */
const NOT_INSTALLED = ['Next.js', 'Apollo Server'];

/** Presses Ctrl+C as under npm, where the signal arrives twice, and then lets the work finish. */
async function interrupt(service: RunningService): Promise<void> {
  await service.signal('SIGINT');
  await service.process.printed('signalled twice');
  if (service.work.protocol === 'http') await service.untilPortIsClosed();
  expect(await service.isLocked(), 'the lock is held after the signal').to.equal(true);
  service.finishWork();
}

async function expectCleanExit(service: RunningService, calls: number): Promise<void> {
  const outcome = await service.outcome(limitToBeat(KEEP_ALIVE_MS));
  const { output } = service.process;
  expect(outcome, output).to.deep.equal([0, false]);
  expect(service.process.count('stopping\n'), output).to.equal(service.work.processes ?? 1);
  expect(output).not.to.match(/error|exception|warning|shutdown/i);
  await service.expectWorkDone(calls);
}

describe(`The table of services in ${PAGE}`, function () {
  this.timeout(300_000);
  const build = useRunningServices(useMasters(1));

  it('has a program here for each row', () => {
    expect([...OPTIONS.keys()]).to.have.members([...Object.keys(WORK), ...NOT_INSTALLED]);
  });

  it("compiles with Hono's server and the cast of its row, but not with an HTTP/2 server", () => {
    const text = `import { serve } from '@hono/node-server'; import type { Server } from 'node:http';
      import { createServer } from 'node:http2';
      import { RedisLock, shutDownOnSignal } from 'pip-services4-redlock-node';
      const [lock, server] = [new RedisLock(), serve({ fetch: () => new Response() })];
      ${callFor('Hono')}
      // @ts-expect-error The shutdown cannot close such a server.
      shutDownOnSignal(lock, { stop: [createServer()] });`;
    const programs = new Programs();
    try {
      expect(programs.check([{ file: PAGE, language: 'ts', line: 1, text }])).to.deep.equal([]);
    } finally {
      programs.remove();
    }
  });

  for (const [name, work] of Object.entries({ ...WORK, ...ENDLESS_WORK })) {
    // Each worker of a cluster would answer its own first request at once, so spec/features has that service's clients.
    if (work.protocol !== 'http' || work.processes !== undefined) {
      it(`lets ${name} finish its work`, async () => {
        const service = await build(work)({ DOUBLED: 'SIGINT' }, work.calls);
        await interrupt(service);

        await expectCleanExit(service, work.calls);
      });
      continue;
    }

    it(`lets ${name} finish its work, despite a silent client, a busy one and a slow one`, async () => {
      const service = await build(work)({ DOUBLED: 'SIGINT', FIRST_SIZE: String(LARGE_SIZE) });
      service.newSocket();
      const unread = service.request();
      await unread;
      await service.makeBusy(work.calls);
      const agent = service.newAgent();
      const [first, second] = [bodyOf(service.request(agent)), bodyOf(service.request(agent))];
      await service.process.printed('called', work.calls + 1);
      await interrupt(service);

      expect(await first).to.equal('xxxx');
      expect(await second).to.include('ECONNREFUSED');
      expect((await bodyOf(unread)).length).to.equal(LARGE_SIZE);
      await expectCleanExit(service, work.calls + 1);
    });
  }
});

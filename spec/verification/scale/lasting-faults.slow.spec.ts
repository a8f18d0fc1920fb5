import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { expect } from 'chai';
import { freePort } from '../../support/freePort';
import type { Master } from '../../support/Master';
import { startServers } from '../../support/masters';
import { TcpProxy } from '../../support/TcpProxy';
import { GENEROUS_TIMEOUTS } from '../../support/timeouts';
import { forkTypescript, QUIET } from '../../support/typescript';
import { PATIENT_MS, until } from '../../support/until';
import type { ServiceCost } from './countingService';

/** The number of calls in each sample. Ten times as many lie between the early sample and the late one. */
const CALLS = 128;

/** For the faults that only a timeout reveals. */
const SHORT_TIMEOUT_MS = 1_000;

/** A cost that is proportional to the earlier calls grows more than ten times. */
const MAX_GROWTH = 3;

/** A file may grow faster below this much work for each call, because a reconnection may fall into only one sample. */
const NEGLIGIBLE_WORK = 200;

/** What a pass over the orphaned locks may cost, however many there are. */
const PASS = { scripts: 16, work: 1_000 };

/** With the short timeout, a stall of the machine fails the rounds that are in flight, and their locks are remembered. */
const MAX_STALLED_CALLS = CALLS / 2;

interface Fault {
  begin(master: Master, proxy: TcpProxy): unknown;
  readonly timeoutMs?: number;
}

const FAULTS: Readonly<Record<string, Fault>> = {
  'is dead': { begin: (master, proxy) => master.kill().then(() => proxy.refuse()) },
  hangs: { begin: (master) => master.pause(), timeoutMs: SHORT_TIMEOUT_MS },
  'is slow': { begin: (_master, proxy) => proxy.delay(0.7 * SHORT_TIMEOUT_MS), timeoutMs: SHORT_TIMEOUT_MS },
  'is full': { begin: (master) => master.command('CONFIG', 'SET', 'maxmemory', 1) },
  'is read-only': { begin: async (master) => master.command('REPLICAOF', '127.0.0.1', await freePort()) },
  'is busy with a script': {
    begin: async (master) => {
      master.command('EVAL', 'while true do end', 0).catch(() => {});
      await until(async () => /BUSY/.test(String(await master.command('PING').catch(String))), 'the script runs');
    },
  },
  'rejects the password': {
    begin: async (master) => {
      await master.command('ACL', 'SETUSER', 'app', 'resetpass', '>other');
      await master.command('CLIENT', 'KILL', 'USER', 'app');
    },
  },
  'denies the keys': { begin: (master) => master.command('ACL', 'SETUSER', 'app', 'resetkeys', '~redlock:*') },
  'denies scripts': { begin: (master) => master.command('ACL', 'SETUSER', 'app', '-@scripting') },
};

describe('A call costs no more after ten times as many calls, while one of three masters', () => {
  let masters: readonly Master[];
  let proxy: TcpProxy;
  let service: ChildProcess;

  beforeEach(async () => {
    masters = await startServers(3, { args: '--lua-time-limit 10 --user app on >secret ~* &* +@all'.split(' ') });
    proxy = await TcpProxy.start((masters[0] as Master).port);
  });
  afterEach(async () => {
    service.kill('SIGKILL');
    await Promise.all([proxy.close(), ...masters.map((master) => master.stop())]);
  });

  function costOf(calls: number): Promise<ServiceCost> {
    return new Promise((resolve, reject) => {
      const onExit = (): void => reject(new Error('the service has exited'));
      service.once('exit', onExit).once('message', (cost: ServiceCost) => [service.off('exit', onExit), resolve(cost)]);
      service.send(calls);
    });
  }

  for (const [name, fault] of Object.entries(FAULTS)) {
    it(name, async () => {
      const ports = [proxy, ...masters.slice(1)].map(({ port }) => port);
      const args = [fault.timeoutMs ?? GENEROUS_TIMEOUTS.node_timeout, ...ports].map(String);
      const execArgv = ['--jitless', '--expose-gc', QUIET];
      service = forkTypescript(join(__dirname, 'countingService.ts'), args, { execArgv });
      const healthy = await costOf(CALLS);
      await fault.begin(masters[0] as Master, proxy);
      const [early, between, late] = [await costOf(CALLS), await costOf(10 * CALLS), await costOf(CALLS)];

      expect(healthy.scripts, 'the counted scripts').to.be.at.least(3 * CALLS);
      expect(Math.max(...Object.values(late.work)), 'the counted work').to.be.at.least(CALLS);
      expect(between.failedCalls + late.failedCalls, 'the failed calls').to.be.at.most(MAX_STALLED_CALLS);
      // Each request to a slow master times out but may run, so its lock stays an orphan until that master catches up.
      if (name === 'is slow') proxy.pass();
      else expect(late.keptLocks, 'the kept locks in memory').to.be.at.most(MAX_STALLED_CALLS);
      const areForgotten = async (): Promise<boolean> => (await costOf(0)).keptLocks <= MAX_STALLED_CALLS;
      await until(areForgotten, 'the kept locks are forgotten long before their period ends', PATIENT_MS);
      // The late sample may be too short to include a pass. Each release that is not confirmed adds one deletion.
      const scripts = between.scripts + late.scripts - PASS.scripts * (between.passes + late.passes);
      expect(scripts / 11, 'the scripts of a sample').to.be.at.most(1.5 * healthy.scripts);
      const tooSteep = Object.entries(late.work).filter(([file, work]) => {
        const limit = Math.max(MAX_GROWTH * (early.work[file] ?? 0), NEGLIGIBLE_WORK * CALLS);
        return work > limit + PASS.work * late.passes;
      });
      expect(tooSteep, JSON.stringify(tooSteep)).to.have.length(0);
    });
  }
});

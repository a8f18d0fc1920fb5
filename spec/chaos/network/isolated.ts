/** Runs one scenario. network.ts starts this program as the first process of private namespaces. */
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { sendCommand } from '../../support/MasterConnection';
import { PATIENT_MS, until } from '../../support/until';
import { nowMs } from '../clock';
import { WorkerLog } from '../WorkerLog';
import { Bridge } from './Bridge';
import type { ClientJob } from './client';
import { clientLog, faultLog, type Period } from './history';
import type { Host } from './Host';
import { serveIsolated } from './isolation';
import { client, CLIENTS, master } from './rules';
import { NO_FAULT, SCENARIOS, type Scenario, type ScenarioName, type Step } from './scenarios';

/** The parameters of this program. */
export interface Run {
  readonly scenario: ScenarioName;
  /** The folder for all logs. */
  readonly folder: string;
  /** The path of client.ts, bundled. */
  readonly clientProgram: string;
  /** The path of redis-server. It may have to be downloaded, which is impossible inside the namespaces. */
  readonly server: string;
}

interface Hosts {
  readonly bridge: Bridge;
  readonly masters: readonly Host[];
  readonly clients: readonly Host[];
}

const REDIS_PORT = 6379;

async function main(run: Run): Promise<void> {
  const scenario: Scenario = SCENARIOS[run.scenario];
  const hosts = createHosts(scenario, run.folder);
  await Promise.all(hosts.masters.map((host) => startMaster(host, run)));
  await Promise.all(hosts.clients.map((host, index) => startClient(host, index, hosts.masters, run)));

  const log = new WorkerLog<Period>(faultLog(run.folder));
  for (const { steps, ...fault } of [NO_FAULT, ...scenario.faults]) {
    console.log(fault.title);
    const fromMs = nowMs();
    for (const step of steps) await perform(step, hosts, run);
    log.write({ ...fault, fromMs, toMs: nowMs() });
  }
  await Promise.all(hosts.clients.map((host) => host.stop('SIGTERM')));
  await Promise.all(hosts.masters.map((host) => host.stop('SIGKILL')));
}

function createHosts({ masters: count, roundTripMs }: Scenario, folder: string): Hosts {
  const bridge = new Bridge();
  const add = (name: string, address: string): Host => bridge.addHost(name, address, join(folder, `${name}.log`));
  const masters = Array.from({ length: count }, (_, index) => add(`master${index}`, master(index)));
  const clients = Array.from({ length: CLIENTS }, (_, index) => add(`client${index}`, client(index)));
  if (roundTripMs !== undefined) for (const host of masters) bridge.delay(host, roundTripMs);
  return { bridge, masters, clients };
}

/** Starts a master without persistence, and waits until it responds. */
async function startMaster(host: Host, { server, folder }: Run): Promise<void> {
  const args = ['--bind', host.address, '--protected-mode', 'no', '--dir', folder, '--save', ''];
  host.start(server, args);
  const ping = () => sendCommand({ host: host.address, port: REDIS_PORT }, ['PING']);
  await until(async () => (await ping()) === 'PONG', `${host.name} responds`, PATIENT_MS);
}

/** Starts a client, and waits until it holds its long lock with every library. */
async function startClient(host: Host, index: number, masters: readonly Host[], run: Run): Promise<void> {
  const job: ClientJob = { index, masters: masters.map(({ address }) => address), log: clientLog(run.folder, index) };
  const child = host.start(process.execPath, [run.clientProgram, JSON.stringify(job)]);
  await Promise.race([once(child, 'message'), once(child, 'exit')]);
  if (!child.connected) throw new Error(`${host.name} exited at its start.`);
}

async function perform(step: Step, { bridge, masters, clients }: Hosts, run: Run): Promise<void> {
  switch (step.act) {
    case 'drop':
      bridge.setRules(step.rules);
      await sleep(step.forMs);
      return bridge.setRules([]);
    case 'restart-empty': {
      const restarted = masters.filter((_, index) => step.masters.includes(index));
      await Promise.all(restarted.map((host) => host.stop('SIGKILL')));
      await sleep(step.forMs);
      await Promise.all(restarted.map((host) => startMaster(host, run)));
      return;
    }
    case 'pause':
      clients[step.client]?.signal('SIGSTOP');
      await sleep(step.forMs);
      return clients[step.client]?.signal('SIGCONT');
    case 'wait':
      return sleep(step.forMs);
  }
}

serveIsolated(main);

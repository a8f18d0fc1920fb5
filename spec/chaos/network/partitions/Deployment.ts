/** The machines of one partition, and the servers and clients that run on them. */
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RedisLockConfig } from '../../../../lib';
import type { Master } from '../../../support/Master';
import { sendCommand } from '../../../support/MasterConnection';
import { PATIENT_MS, until } from '../../../support/until';
import { nowMs } from '../../clock';
import { Bridge } from '../Bridge';
import { Host } from '../Host';
import { cutOff } from '../rules';
import type { Report, Request } from './service';

export interface Paths {
  /** The folder for all logs and data. */
  readonly folder: string;
  /** The path of redis-server. */
  readonly server: string;
  /** The path of service.ts, bundled. */
  readonly serviceProgram: string;
}

/** A server or a Sentinel. Commands reach it on either side of the partition. */
export type Server = Pick<Master, 'host' | 'port' | 'command'>;

/** Sends a request to a client process. */
export type Service = (request: Request) => Promise<Report>;

export class Deployment {
  readonly #bridge = new Bridge();
  /** The name of the network namespace at each address. */
  readonly #machines = new Map<string, string>();

  constructor(private readonly paths: Paths) {}

  /** @param configFor returns the text of the configuration file, given the folder for the data */
  async startRedis(host: string, role: 'server' | 'sentinel', configFor: (dir: string) => string): Promise<Server> {
    const dir = join(this.paths.folder, `${host}-${role}`);
    const [file, config] = [join(dir, `${role}.conf`), configFor(dir)];
    mkdirSync(dir);
    writeFileSync(file, config);
    this.#hostFor(host, role).start(this.paths.server, role === 'sentinel' ? [file, '--sentinel'] : [file]);
    const port = Number(/^port (.+)$/m.exec(config)?.[1]);
    const password = /^requirepass (.+)$/m.exec(config)?.[1];
    const server: Server = { host, port, command: (...args) => sendCommand({ host, port, password }, args) };
    await until(async () => (await server.command('PING')) === 'PONG', `the ${role} on ${host} responds`, PATIENT_MS);
    return server;
  }

  /** Starts a client, and resolves when it has got its first lock. */
  async startService(host: string, config: RedisLockConfig): Promise<Service> {
    const args = [this.paths.serviceProgram, JSON.stringify(config)];
    const child = this.#hostFor(host, 'client').start(process.execPath, args);
    const exited = once(child, 'exit').then(() => Promise.reject(new Error(`The client on ${host} exited early.`)));
    const nextReport = async (): Promise<Report> => (await Promise.race([once(child, 'message'), exited]))[0] as Report;
    await nextReport();
    return (request) => {
      child.send(request);
      return nextReport();
    };
  }

  /** Separates some machines from all others, and returns the time at which it did. */
  cutOff(hosts: readonly string[]): number {
    this.#bridge.setRules(cutOff(...hosts));
    return nowMs();
  }

  /** A `Host` runs one process, so the processes of a machine each get their own, in the same namespace. */
  #hostFor(address: string, role: string): Host {
    const log = join(this.paths.folder, `${address}-${role}.log`);
    const known = this.#machines.get(address);
    if (known !== undefined) return new Host(known, address, log);
    const name = `machine${this.#machines.size}`;
    this.#machines.set(address, name);
    return this.#bridge.addHost(name, address, log);
  }
}

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RedisServer } from './RedisServer';
import { serverBinary } from './masterSource';

/** A master that a Sentinel watches. */
export interface MonitoredMaster {
  readonly name: string;
  readonly port: number;
  /** How many Sentinels have to agree that the master is dead. */
  readonly quorum: number;
  /** The password of the master and its replicas. */
  readonly password?: string;
}

/** A Sentinel in its own process. */
export class SentinelServer {
  private constructor(
    private readonly folder: string,
    private readonly server: RedisServer,
  ) {}

  /** @param lines additional lines of its configuration */
  static async start(groups: readonly MonitoredMaster[], lines: readonly string[] = []): Promise<SentinelServer> {
    const folder = mkdtempSync(join(tmpdir(), 'sentinel-'));
    // A Sentinel needs a writable configuration file and rejects most master arguments, so a wrapper script passes on
    // only the port.
    const [config, binary] = [join(folder, 'sentinel.conf'), join(folder, 'sentinel')];
    writeFileSync(config, ['bind 127.0.0.1', ...groups.flatMap(settingsFor), ...lines, ''].join('\n'));
    const exec = `exec "${await serverBinary()}" "${config}" --port "$2" --sentinel`;
    writeFileSync(binary, `#!/bin/sh\n${exec}\n`, { mode: 0o755 });
    return new SentinelServer(folder, await RedisServer.start({ binary }));
  }

  get port(): number {
    return this.server.port;
  }

  command(...args: readonly (string | number)[]): Promise<unknown> {
    return this.server.command(...args);
  }

  /** Makes the Sentinel hang: connections stay open, but it does not reply. */
  pause(): Promise<void> {
    return this.server.pause();
  }

  resume(): Promise<void> {
    return this.server.resume();
  }

  kill(): Promise<void> {
    return this.server.kill();
  }

  /** Starts a dead Sentinel with its previous state. Does nothing if it is running. */
  start(): Promise<void> {
    return this.server.start();
  }

  async stop(): Promise<void> {
    await this.server.stop();
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Settings for a fast failover, and a short pause after a failed one. */
function settingsFor({ name, port, quorum, password }: MonitoredMaster): readonly string[] {
  return [
    `sentinel monitor ${name} 127.0.0.1 ${port} ${quorum}`,
    `sentinel down-after-milliseconds ${name} 500`,
    `sentinel failover-timeout ${name} 3000`,
    ...(password === undefined ? [] : [`sentinel auth-pass ${name} ${password}`]),
  ];
}

import { RedisServer } from './RedisServer';
import { changeSettings, sentinelConfig } from './sentinelFiles';

/** A master that a Sentinel watches. */
export interface MonitoredMaster {
  readonly name: string;
  readonly port: number;
  /** How many Sentinels have to agree that the master is dead. */
  readonly quorum: number;
  /** The password of the master and its replicas. */
  readonly password?: string;
}

/** A Sentinel in its own process, which monitors each group with the settings of examples/redis/sentinel.conf. */
export class SentinelServer {
  private constructor(private readonly server: RedisServer) {}

  /** @param lines additional lines of its configuration */
  static async start(groups: readonly MonitoredMaster[], lines: readonly string[] = []): Promise<SentinelServer> {
    const config = [...groups.flatMap(settingsFor), ...lines, ''].join('\n');
    return new SentinelServer(await RedisServer.start({ config, args: ['--sentinel'] }));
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

  stop(): Promise<void> {
    return this.server.stop();
  }
}

/** The file's lines for one group, changed for a fast failover, and a short pause after a failed one. */
function settingsFor({ name, port, quorum, password }: MonitoredMaster): readonly string[] {
  const host = '127.0.0.1';
  const config = changeSettings(sentinelConfig(host, { host, port }), {
    [`sentinel monitor locks ${host} ${port}`]: quorum,
    'sentinel auth-pass locks': password ?? null,
    'sentinel down-after-milliseconds locks': 500,
    'sentinel failover-timeout locks': 3000,
  });
  const lines = config.split('\n').filter((line) => line.startsWith('sentinel '));
  return lines.map((line) => line.replace(' locks ', ` ${name} `));
}

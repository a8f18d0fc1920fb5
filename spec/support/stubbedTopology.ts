/** Replaces the connections to Sentinels and cluster nodes, so that a test can give each host its replies in fake time. */
import { createSandbox, type SinonFakeTimers } from 'sinon';
import type { MasterEndpoint } from '../../lib/config/MasterEndpoint';
import { MasterError } from '../../lib/protocol/errors';
import { TopologyConnection } from '../../lib/master/topology/TopologyConnection';
import type { TopologyWatcher } from '../../lib/master/topology/TopologyWatcher';
import { newTopologyWatcher } from './builders';
import { endpointAt } from './endpointAt';
import { TIMERS } from './fakeTimers';
import { LONG } from './until';

export const PORT = 6379;

/** Answers one command, whose words are joined by spaces. */
export type Responder = (command: string) => unknown;

class StubbedTopology {
  /** By host name. Any other host is down. */
  readonly hosts = new Map<string, Responder>();
  /** Every command so far, after the name of its host. */
  readonly sent: string[] = [];
  /** The hosts of the connections that were closed. */
  readonly closed = new Set<string>();
  /** The reasons for which a watcher has left its master. */
  readonly moves: string[] = [];
  readonly clock: SinonFakeTimers;
  readonly #sandbox = createSandbox();
  readonly #listeners: ((channel: string, message: string) => void)[] = [];
  readonly #watchers: TopologyWatcher[] = [];

  constructor() {
    const { prototype } = TopologyConnection;
    const answer = this.#answer.bind(this);
    const { closed } = this;
    this.clock = this.#sandbox.useFakeTimers({ toFake: [...TIMERS, 'performance'] });
    this.#sandbox.stub(prototype, 'send').callsFake(function (this: TopologyConnection, ...words) {
      return answer(this, words.join(' '));
    });
    this.#sandbox.stub(prototype, 'close').callsFake(async function (this: TopologyConnection) {
      closed.add(this.hostAndPort.host);
    });
    this.#sandbox.stub(prototype, 'subscribe').resolves();
    this.#sandbox.stub(prototype, 'onMessage').callsFake((listener) => void this.#listeners.push(listener));
  }

  watch(target: MasterEndpoint['target'], hasSingleMaster = true): TopologyWatcher {
    const onMoved = ({ message }: MasterError): void => void this.moves.push(message);
    const watcher = newTopologyWatcher(endpointFor(target), LONG, onMoved, hasSingleMaster);
    this.#watchers.push(watcher);
    return watcher;
  }

  publish(channel: string, message: string): void {
    for (const listener of this.#listeners) listener(channel, message);
  }

  /** Lets time pass, and returns the hosts that got a command meanwhile. */
  async queriedWithin(ms: number): Promise<readonly string[]> {
    const start = this.sent.length;
    await this.clock.tickAsync(ms);
    return [...new Set(this.sent.slice(start).map((line) => line.slice(0, line.indexOf(' '))))].sort();
  }

  async stop(): Promise<void> {
    await Promise.all(this.#watchers.map((watcher) => watcher.close()));
    this.#sandbox.restore();
  }

  async #answer({ address, hostAndPort: { host } }: TopologyConnection, command: string): Promise<unknown> {
    this.sent.push(`${host} ${command}`);
    const respond = this.hosts.get(host);
    if (respond === undefined) throw new MasterError(address, 'unreachable', 'is down');
    return respond(command);
  }
}

export function endpointFor(target: MasterEndpoint['target']): MasterEndpoint {
  return { ...endpointAt(PORT), target };
}

/** Resolves to the host of the master, or to the kind of the error. */
export function locatedBy(watcher: TopologyWatcher): Promise<string | undefined> {
  return watcher.locate().then(
    (address) => address?.host,
    ({ kind }: MasterError) => kind,
  );
}

/** Gives each test of a suite its own stubs. Returns a function that returns the current ones. */
export function useStubbedTopology(): () => StubbedTopology {
  let topology: StubbedTopology;
  beforeEach('stub the connections', () => (topology = new StubbedTopology()));
  afterEach('restore the connections', () => topology.stop());
  return () => topology;
}

/** A program that calls `shutDownOnSignal`, in a process of its own, with its clients. */
import { Agent, get, type IncomingMessage } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { expect } from 'chai';
import { useServices, type Service } from '../../repository/manual/Services';
import type { Master } from '../../support/Master';
import { until } from '../../support/until';
import { POSTLUDE, PRELUDE, type Work } from './programParts';

const HOST = '127.0.0.1';

/** The deadline for a test that has to reach it. */
export const SHORT_DEADLINE = { DEADLINE: '500' };

/** For a test that has to reach the drain, but not the deadline. */
export const EARLY_DRAIN = { DEADLINE: '777', IS_PATIENT: 'yes' };

/** The size of a body that is more than the kernel's buffers hold, so that the service is still sending after it has ended it. */
export const LARGE_SIZE = 12_000_000;

/** Resolves to the body of a response, or to the error that has prevented it. */
export const bodyOf = (response: Promise<IncomingMessage>): Promise<string> => response.then(readText).catch(String);

export class RunningService {
  readonly port: number;
  /** The bodies of the requests of {@link makeBusy}. */
  bodies: Promise<readonly string[]> = Promise.resolve([]);
  private readonly clients: { destroy(): void }[] = [];

  constructor(
    readonly process: Service,
    readonly work: Work,
    readonly key: string,
    private readonly master: Master | undefined,
  ) {
    this.port = Number(/port (\d+)/.exec(process.output)?.[1]);
  }

  /** Returns an agent with one keep-alive connection. */
  newAgent(): Agent {
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    this.clients.push(agent);
    return agent;
  }

  /** Opens a connection that never closes by itself. */
  newSocket(): Socket {
    const socket = connect({ host: HOST, port: this.port, allowHalfOpen: true }).on('error', () => {});
    this.clients.push(socket);
    return socket;
  }

  request(agent = this.newAgent()): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      get({ host: HOST, port: this.port, path: '/pay', agent }, resolve).on('error', reject);
    });
  }

  /** Waits until one of the calls is working, and the others are waiting for the lock. */
  async makeBusy(calls: number): Promise<void> {
    const { protocol } = this.work;
    const pay = (): Promise<string> => (protocol === 'http' ? bodyOf(this.request()) : this.payOverHttp2());
    this.bodies = Promise.all(Array.from({ length: protocol === undefined ? 0 : calls }, pay));
    await Promise.all([this.process.printed('called', calls), this.process.printed('working')]);
  }

  /** Sends the signal, and waits until the shutdown has begun in each process. */
  async signal(name: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.process.child.kill(name);
    await this.process.printed('stopping', this.work.processes ?? 1);
  }

  /** The primary of a cluster closes the port only when it has heard from every worker. */
  async untilPortIsClosed(): Promise<void> {
    const isRefused = (): Promise<boolean> =>
      new Promise((resolve) => {
        const socket = this.newSocket();
        socket.on('error', () => resolve(true)).on('connect', () => (socket.destroy(), resolve(false)));
      });
    await until(isRefused, 'the port is closed');
  }

  finishWork(): void {
    this.process.child.stdin.write('finish');
  }

  disconnect(): void {
    for (const client of this.clients.splice(0)) client.destroy();
  }

  async isLocked(): Promise<boolean> {
    return (await this.master?.command('EXISTS', this.key)) === 1;
  }

  /** Waits for the exit, and returns its code and whether the key is still locked. */
  async outcome(withinMs?: number): Promise<readonly unknown[]> {
    return [await this.process.ended(withinMs), await this.isLocked()];
  }

  /** Checks that this many calls have finished under the lock, and that the requests of {@link makeBusy} were answered. */
  async expectWorkDone(calls: number): Promise<void> {
    expect(this.process.count('done with the lock'), this.process.output).to.equal(calls);
    expect((await this.bodies).filter((body) => body !== 'xxxx')).to.deep.equal([]);
  }

  private payOverHttp2(): Promise<string> {
    const session = connectHttp2(`http://${HOST}:${this.port}`).on('error', () => {});
    this.clients.push(session);
    return readText(session.request({ ':path': '/pay' })).catch(String);
  }
}

/** Starts a service with a key of its own. With `calls`, it returns when that many are in progress. */
export type Start = (variables?: NodeJS.ProcessEnv, calls?: number) => Promise<RunningService>;

/** Call this in the body of a suite. Returns a function that bundles a program, which locks on the first master. */
export function useRunningServices(masters: readonly Master[]): (work: Work) => Start {
  const running: RunningService[] = [];
  let keyCount = 0;
  afterEach(() => running.splice(0).forEach((service) => service.disconnect()));
  const build = useServices();

  return (work) => {
    const startProcess = build(PRELUDE, work.program, POSTLUDE);
    return async (variables = {}, calls = 0) => {
      const KEY = `account-${(keyCount += 1)}`;
      const process = startProcess({ KEY, CALLS: String(calls), REDIS_PORT: String(masters[0]?.port), ...variables });
      await process.printed(' ready');
      const service = new RunningService(process, work, KEY, masters[0]);
      running.push(service);
      if (calls > 0) await service.makeBusy(calls);
      return service;
    };
  };
}

import type { MasterHandle } from './MasterSet';
import type { SimulatedServer } from './SimulatedServer';
import type { Voter } from './Voter';

/** The servers of a simulation, and its DNS. Each master number has two aliases, such as `m0` and `n0`. */
export class Servers {
  /** For each number, the current server followed by the previous ones. */
  readonly #byNumber: SimulatedServer[][] = [];
  /** Caches the voters of each number's servers. */
  readonly #voters: (readonly Voter[] | undefined)[] = [];
  /** For each number, a server that is reachable under a name of its own, such as `s0`. */
  readonly #spares: SimulatedServer[] = [];

  constructor(private readonly create: (name: string) => SimulatedServer) {}

  /** The servers that the host names currently resolve to. */
  get current(): readonly SimulatedServer[] {
    return this.#byNumber.flatMap((servers) => servers.slice(0, 1));
  }

  /** The servers that have been replaced. They may still serve existing connections. */
  get replaced(): readonly SimulatedServer[] {
    return this.#byNumber.flatMap((servers) => servers.slice(1));
  }

  /** The current server of a number. */
  at(number: number): SimulatedServer {
    return this.behind(number)[0] as SimulatedServer;
  }

  /** The current and previous servers of a number. The first server is created on demand. */
  behind(number: number): readonly SimulatedServer[] {
    return (this.#byNumber[number] ??= [this.create(`m${number}`)]);
  }

  /** The handle of the master with this number. Its server is not created until the handle is read. */
  handleOf(number: number): MasterHandle {
    const voters = (): readonly Voter[] =>
      (this.#voters[number] ??= this.behind(number).flatMap(({ voters }) => voters));
    return {
      get current() {
        return voters()[0] as Voter;
      },
      get candidates() {
        return voters();
      },
    };
  }

  /** The server that a host name resolves to. */
  named(host: string): SimulatedServer {
    const number = parseMasterNumber(host);
    if (!host.startsWith('s')) return this.at(number);
    return (this.#spares[number] ??= this.create(`m${number}s${SPARE_SUFFIX}`));
  }

  isSpare(server: SimulatedServer): boolean {
    return this.#spares.includes(server);
  }

  /** Whether a number has a spare server that its aliases have not led to yet. */
  hasSpare(number: number): boolean {
    const spare = this.#spares[number];
    return spare !== undefined && !this.behind(number).includes(spare);
  }

  /** Points both aliases of a number at its spare server, and returns that server. */
  moveToSpare(number: number): SimulatedServer {
    const spare = this.named(`s${number}`);
    this.#replace(number, [spare, ...this.behind(number)]);
    return spare;
  }

  /**
   * Points both aliases of a number at a different server, and returns that server.
   *
   * @param isNew whether to create a server. Otherwise the previous one is reused, if there is one.
   */
  exchange(number: number, isNew: boolean): SimulatedServer {
    const [current, last, ...others] = this.behind(number) as readonly [SimulatedServer, ...SimulatedServer[]];
    if (last !== undefined && !isNew) {
      this.#replace(number, [last, current, ...others]);
      return last;
    }
    const successor = this.create(`m${number}s${this.behind(number).length}`);
    this.#replace(number, [successor, ...this.behind(number)]);
    return successor;
  }

  #replace(number: number, servers: SimulatedServer[]): void {
    this.#byNumber[number] = servers;
    this.#voters[number] = undefined;
  }
}

/** Higher than the suffix of any replacement server. */
const SPARE_SUFFIX = 99;

/** The master number in the name of a host or a server. */
export function parseMasterNumber(name: string): number {
  return Number.parseInt(name.slice(1), 10);
}

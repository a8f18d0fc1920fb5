/** The state of the fencing model: all masters, both clients and the recoverer. */
import type { FencingScenario } from './FencingScenario';

export class FencingState {
  constructor(
    readonly masters: FencingMaster[],
    readonly clients: FencingClient[],
    public recoverer: FencingRecoverer,
    public remainingLosses: number,
    public now: number,
    /** Whether a client has received a fencing token that is not higher than the previous one. */
    public isOutOfOrder = false,
  ) {}

  static initial({ masters, losses, usesFirstOnly }: FencingScenario): FencingState {
    const zeros = new Array<number>(masters).fill(0);
    return new FencingState(
      zeros.map((_, m) => ({ isAdmitted: !usesFirstOnly || m > 0, highest: 0, holders: 0, lostFor: 0 })),
      [newClient(masters), newClient(masters)],
      idleRecoverer(masters),
      losses,
      0,
    );
  }

  copy(): FencingState {
    const clients = this.clients.map((client) => ({
      ...client,
      replies: [...client.replies],
      reported: [...client.reported],
      writes: [...client.writes],
    }));
    const recoverer = { ...this.recoverer, hasRead: [...this.recoverer.hasRead] };
    const masters = this.masters.map((master) => ({ ...master }));
    return new FencingState(masters, clients, recoverer, this.remainingLosses, this.now, this.isOutOfOrder);
  }

  master(m: number): FencingMaster {
    return existing(this.masters[m]);
  }

  client(c: number): FencingClient {
    return existing(this.clients[c]);
  }
}

export interface FencingMaster {
  isAdmitted: boolean;
  /** The highest fencing token that the master has accepted. */
  highest: number;
  /** A bit for each client that holds the key on this master. */
  holders: number;
  /** The ticks since the master lost its data. */
  lostFor: number;
}

export interface FencingClient {
  phase: 'idle' | 'acquiring' | 'held' | 'finished';
  age: number;
  proposed: number;
  readonly replies: Reply[];
  /** The highest fencing token reported by each master that granted the lock. */
  readonly reported: number[];
  /** The fencing token that the client writes in its second round, or 0 before that round. */
  written: number;
  writtenAge: number;
  readonly writes: Write[];
  /** The fencing token of the client's lock, or 0 until it has one. */
  fencingToken: number;
}

/**
 * A master's reply to an acquire. `accepted`: it grants the lock and accepts the proposed fencing token. `higher`: it
 * grants the lock but reports a higher token. `taken`: another client holds the lock.
 */
export type Reply = 'none' | 'sent' | 'accepted' | 'higher' | 'taken';

export type Write = 'none' | 'sent' | 'accepted';

export interface FencingRecoverer {
  /** The master being recovered, or -1 for none. */
  target: number;
  waited: number;
  readonly hasRead: boolean[];
  /** The highest fencing token read so far. */
  highest: number;
}

export function newClient(masters: number): FencingClient {
  return {
    phase: 'idle',
    age: 0,
    proposed: 0,
    replies: new Array<Reply>(masters).fill('none'),
    reported: new Array<number>(masters).fill(0),
    written: 0,
    writtenAge: 0,
    writes: new Array<Write>(masters).fill('none'),
    fencingToken: 0,
  };
}

export function idleRecoverer(masters: number): FencingRecoverer {
  return { target: -1, waited: 0, hasRead: new Array<boolean>(masters).fill(false), highest: 0 };
}

function existing<T>(value: T | undefined): T {
  if (value === undefined) throw new RangeError('no such master or client');
  return value;
}

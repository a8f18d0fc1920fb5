/** The state of the sharing model. Sets of clients and sets of masters are bit masks. */
import type { SharingScenario } from './SharingScenario';

export class SharingState {
  constructor(
    readonly masters: SharingMaster[],
    readonly clients: SharingClient[],
    public remainingLosses: number,
  ) {}

  static initial({ masters, clients, permits, losses }: SharingScenario): SharingState {
    return new SharingState(
      Array.from({ length: masters }, () => ({
        isAdmitted: true,
        holders: new Array<number>(permits).fill(0),
        hasRead: 0,
      })),
      clients.map(() => ({ phase: 'idle', key: 0, votes: 0 })),
      losses,
    );
  }

  copy(): SharingState {
    const masters = this.masters.map((master) => ({ ...master, holders: [...master.holders] }));
    return new SharingState(
      masters,
      this.clients.map((client) => ({ ...client })),
      this.remainingLosses,
    );
  }

  master(m: number): SharingMaster {
    return existing(this.masters[m]);
  }

  client(c: number): SharingClient {
    return existing(this.clients[c]);
  }
}

export interface SharingMaster {
  isAdmitted: boolean;
  /** For each key, the clients that hold it on this master. */
  readonly holders: number[];
  /** During recovery, the masters whose locks have been copied to this one. */
  hasRead: number;
}

export interface SharingClient {
  phase: 'idle' | 'acquiring' | 'held';
  /** The key that the client requests or holds. */
  key: number;
  /** The masters that have granted the key in the client's current round. */
  votes: number;
}

/** The number of set bits. */
export function countBits(set: number): number {
  let size = 0;
  for (let rest = set; rest > 0; rest &= rest - 1) size += 1;
  return size;
}

function existing<T>(value: T | undefined): T {
  if (value === undefined) throw new RangeError('no such master or client');
  return value;
}

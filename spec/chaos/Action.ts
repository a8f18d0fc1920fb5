/** The faults that a chaos run can inject, and the parameters from which its schedule is planned. */

/** A network fault between one worker and one master. */
export type LinkFault =
  /** No fault: delayed bytes are delivered, and new connections are accepted. */
  | { readonly kind: 'pass' }
  /** The network holds back the bytes to the master (`up`), from the master (`down`), or both. */
  | { readonly kind: 'hold'; readonly direction: 'up' | 'down' | 'both' }
  | { readonly kind: 'delay'; readonly ms: number }
  /** Replies arrive one byte at a time. */
  | { readonly kind: 'trickle'; readonly intervalMs: number }
  /** The network discards all bytes. */
  | { readonly kind: 'drop' }
  /** The connection is reset, and new ones are refused. */
  | { readonly kind: 'refuse' }
  /** The connection is reset, but the worker can reconnect immediately. */
  | { readonly kind: 'cut' }
  /** The master closes its side of the connection, and the worker is not notified. */
  | { readonly kind: 'half-open' };

/** One action on a master, a link or a worker. Masters and workers are numbered from 0. */
export type Action =
  | { readonly on: 'master'; readonly master: number; readonly act: 'pause' | 'resume' | 'kill' }
  /** Starts a killed master with all its data. */
  | { readonly on: 'master'; readonly master: number; readonly act: 'start' }
  /** The master loses its data: a killed master starts empty, and a running master is flushed. */
  | { readonly on: 'master'; readonly master: number; readonly act: 'start-empty' | 'flush' }
  /** A quorum of masters loses its data at the same time, so the locks cannot be restored by a copy. */
  | { readonly on: 'masters'; readonly masters: readonly number[]; readonly act: 'restart-empty' | 'flush' }
  | { readonly on: 'link'; readonly worker: number; readonly master: number; readonly fault: LinkFault }
  /** `replace` kills the process and starts a new one. */
  | { readonly on: 'worker'; readonly worker: number; readonly act: 'pause' | 'resume' | 'replace' };

/** An action and its time, in ms from the start of the schedule. */
export interface Step {
  readonly atMs: number;
  readonly action: Action;
}

/** The parameters of a schedule. */
export interface Scenario {
  readonly seed: number;
  readonly masters: number;
  readonly workers: number;
  readonly durationMs: number;
  /** The restart guard: how long a master is quarantined if too few masters can restore its locks. */
  readonly guardMs: number;
}

/** How many masters may fail while a quorum remains. */
export function minorityOf(masters: number): number {
  return masters - (Math.floor(masters / 2) + 1);
}

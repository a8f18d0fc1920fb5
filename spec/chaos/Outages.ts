/** Records when masters were unreachable, so that the checker does not blame the library for those periods. */
import type { Action } from './Action';
import type { Outage } from './availability';

/** Every action interrupts a master briefly. After these actions, it stays unreachable. */
const LASTING: ReadonlySet<string> = new Set(['pause', 'kill']);

type Target = Pick<Outage, 'worker' | 'master'>;

const keyOf = ({ worker, master }: Target): string => `${worker} ${master}`;

export class Outages {
  readonly ended: Outage[] = [];
  readonly #ongoing = new Map<string, { readonly target: Target; readonly fromMs: number }>();

  /** Call this before performing an action. */
  begin(action: Action, atMs: number): void {
    if (action.on === 'link' && action.fault.kind === 'pass') return;
    for (const target of targetsOf(action)) {
      if (!this.#ongoing.has(keyOf(target))) this.#ongoing.set(keyOf(target), { target, fromMs: atMs });
    }
  }

  /** Call this after performing an action. */
  end(action: Action, atMs: number): void {
    const isLasting = action.on === 'link' ? action.fault.kind !== 'pass' : 'act' in action && LASTING.has(action.act);
    if (!isLasting) for (const target of targetsOf(action)) this.#end(target, atMs);
  }

  /** Call this once every master is reachable again. */
  endAll(atMs: number): void {
    for (const { target } of [...this.#ongoing.values()]) this.#end(target, atMs);
  }

  #end(target: Target, atMs: number): void {
    const ongoing = this.#ongoing.get(keyOf(target));
    if (ongoing === undefined) return;
    this.ended.push({ ...target, fromMs: ongoing.fromMs, toMs: atMs });
    this.#ongoing.delete(keyOf(target));
  }
}

function targetsOf(action: Action): readonly Target[] {
  switch (action.on) {
    case 'master':
      return [{ worker: null, master: action.master }];
    case 'masters':
      return action.masters.map((master) => ({ worker: null, master }));
    case 'link':
      return [{ worker: action.worker, master: action.master }];
    case 'worker':
      return [];
  }
}

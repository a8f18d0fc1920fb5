/**
 * The table of ordinary events against kinds of call. A refusal is always safe, so only a check that expects success can notice a
 * needless one. The same goes for a delay or a lost lease. The spec files of this folder are the rows, and `calls.ts` has the columns.
 *
 * A row makes its event happen once, and names the moments at which all calls are checked. Each call at each moment is a cell, and
 * is reported as one test. A cell must succeed unless its moment names a documented limit that allows it to fail.
 */

import { expect } from 'chai';
import { ExecutionError } from '../../../lib';
import { gate } from '../../support/gate';
import { PATIENT_MS } from '../../support/until';
import { CALLS, type CallName, type Cell } from './calls';
import { LIMITS, type DocumentedLimit } from './documentedLimits';
import { WITH_ACL_FILE, WITHOUT_USERS, type Setup } from './setups';
import { Site } from './Site';

export interface Moment {
  /** Allows requests to fail for lack of a quorum. Even then, a free lock must not be reported as busy. */
  readonly mayFail?: DocumentedLimit;
  /** Limits `mayFail` to the acquires and extensions of one kind of call. */
  readonly only?: CallName;
  /** Allows the caller to fail to adopt a lock. The holder's client then adopts it instead. */
  readonly callerMayNotAdopt?: DocumentedLimit;
  /** Allows a lock that the caller has adopted and released to stay taken for the holder. It must be free for the caller. */
  readonly adoptedMayStayTaken?: DocumentedLimit;
  /** Puts all keys of the moment into one slot of a cluster. */
  readonly hashTag?: string;
  /** Whether the masters are changing faster than a client can know, so that `isReady()` may lag behind. */
  readonly isChanging?: true;
}

/**
 * Starts all checks of a moment in the current tick, and resolves when they have ended. Those that are allowed to fail go on
 * at the next moment, which waits for them instead, except for the single attempts. It never rejects.
 */
export type CheckAll<Name extends string> = (moment: Name) => Promise<void>;

export interface Row<Name extends string> {
  readonly moments: Readonly<Record<Name, Moment>>;
  /** Repeats the row in the recommended setup. That is worth its time if the library has to reconnect or to copy locks. */
  readonly alsoWithAclFile?: boolean;
  /** Starts the servers and connects the clients. It returns the event, which runs after the calls have prepared their keys. */
  setUp(site: Site): Promise<(check: CheckAll<NoInfer<Name>>) => Promise<void>>;
}

const CALL_NAMES = Object.keys(CALLS) as CallName[];

/** The event waits for this column even during an outage, so that the end of the outage cannot be what ends an attempt. */
const PROMPT: CallName = 'a single attempt ends promptly';

/** A moment at which the clients have yet to notice the event, or are reconnecting because of it. */
export const CHANGING: Moment = { isChanging: true };

/** The numbers of masters with which most events are tried, and their names. */
export const MASTER_COUNTS = [
  [1, 'one master'],
  [3, 'three masters'],
] as const;

const excuseOf = ({ mayFail, only }: Moment, call: CallName): DocumentedLimit | undefined =>
  only === undefined || only === call ? mayFail : undefined;

/** The message of an `ExecutionError` is always the same, and its reasons are in the votes. */
async function explain(error: unknown): Promise<string> {
  const stats = error instanceof ExecutionError ? await error.attempts.at(-1) : undefined;
  return [error, ...(stats?.votesAgainst.values() ?? [])].map(String).join(' ');
}

/** The prepared checks of one cell, and their results. */
class CellRun {
  /** Null until the checks have ended. */
  failures: readonly string[] | null = null;

  private constructor(
    readonly call: CallName,
    private readonly checks: readonly (readonly [string, (cell: Cell) => Promise<void>])[],
  ) {}

  static async prepare(site: Site, keyPrefix: string, call: CallName): Promise<CellRun> {
    const checks = Object.entries(CALLS[call]).map(
      async ([title, prepare], index) => [title, await prepare(site, `${keyPrefix}/${call}/${index}`)] as const,
    );
    return new CellRun(call, await Promise.all(checks));
  }

  async run(cell: Cell): Promise<void> {
    const results = this.checks.map(([title, check]) =>
      check(cell).then(
        () => [],
        async (error: unknown) => [`${title}: ${await explain(error)}`],
      ),
    );
    this.failures = (await Promise.all(results)).flat();
  }
}

/** @param cells receives the cells of each moment */
async function runRow<Name extends string>(row: Row<Name>, site: Site, cells: Map<Name, CellRun[]>): Promise<void> {
  const event = await row.setUp(site);
  for (const [name, { hashTag = '' }] of Object.entries(row.moments) as [Name, Moment][]) {
    cells.set(name, await Promise.all(CALL_NAMES.map((call) => CellRun.prepare(site, hashTag + name, call))));
  }
  await site.waitForServers();

  const started: Promise<void>[] = [];
  let nextMoment = gate();
  await event(async (name) => {
    nextMoment.open();
    nextMoment = gate();
    const moment = row.moments[name];
    const [adopter, rival] =
      moment.callerMayNotAdopt === undefined ? [site.caller, site.holder] : [site.holder, site.caller];
    const handOver = { adopter, rival, successor: moment.adoptedMayStayTaken === undefined ? rival : adopter };
    const earlier = [...started];
    const awaited = (cells.get(name) ?? []).flatMap((cell) => {
      const mayFail = excuseOf(moment, cell.call) !== undefined;
      const releaseMayFail = mayFail && moment.only === undefined;
      const running = cell.run({
        mayFail,
        releaseMayFail,
        isChanging: moment.isChanging === true,
        handOver,
        next: nextMoment.passed,
      });
      started.push(running);
      return mayFail && cell.call !== PROMPT ? [] : [running];
    });
    await Promise.all([...earlier, ...awaited]);
  });
  nextMoment.open();
  await Promise.all(started);
}

function titleOf(moment: Moment, call: CallName): string {
  const cite = ({ file, summary }: DocumentedLimit): string => `(${file}: ${summary})`;
  const excuse = excuseOf(moment, call);
  if (call === 'isReady()') return `${call} ${moment.isChanging ? `may lag ${cite(LIMITS.unnoticed)}` : 'is right'}`;
  if (call === 'a hand-over' && moment.callerMayNotAdopt !== undefined) {
    return `${call} works among processes with the same masters ${cite(moment.callerMayNotAdopt)}`;
  }
  if (call === 'a hand-over' && moment.adoptedMayStayTaken !== undefined) {
    return `${call} works, but its release may reach only the new processes ${cite(moment.adoptedMayStayTaken)}`;
  }
  if (call === PROMPT) return excuse === undefined ? call : `${call}, and may fail ${cite(excuse)}`;
  if (call === 'a waiter gets the released key' || call === 'a renewed lease survives') return call;
  return excuse === undefined ? `${call} works` : `${call} may fail ${cite(excuse)}, and then works`;
}

/** Defines one row of the table, and its variant if it has one. */
export function describeRow<Name extends string>(title: string, row: Row<Name>): void {
  describeWith(WITHOUT_USERS, title, row);
  if (row.alsoWithAclFile) describeWith(WITH_ACL_FILE, `${title}, with users.acl and another service's keys`, row);
}

function describeWith<Name extends string>(setup: Setup, title: string, row: Row<Name>): void {
  describe(title, function () {
    this.timeout(3 * PATIENT_MS);
    const site = new Site(setup);
    const cells = new Map<Name, CellRun[]>();
    before('make the event happen', () => runRow(row, site, cells));
    after('stop the clients and servers', () => site.close());

    for (const [name, moment] of Object.entries(row.moments) as [Name, Moment][]) {
      for (const [index, call] of CALL_NAMES.entries()) {
        it(`${name}, ${titleOf(moment, call)}`, () => {
          const failures = cells.get(name)?.[index]?.failures ?? ['the row has not checked this moment'];
          if (failures.length > 0) expect.fail(failures.join('\n'));
        });
      }
    }
  });
}

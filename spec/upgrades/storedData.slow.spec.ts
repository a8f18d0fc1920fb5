/**
 * Each file in `stored` is what one commit has left on three real masters: a process with the `key_prefix` below has
 * used them with the first guard, an operator has raised that guard, and a second process has stopped with its locks.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect } from 'chai';
import { type LeaseHandover, oncePer, type RedisLock } from '../../lib';
import { createMembership } from '../../lib/admission/membership';
import { GUARD_KEY } from '../../lib/protocol/constants';
import { attempt, letTimePass, openSettled, pickFrom, serverAt, useServers } from '../support/admission';
import { LONG, useLocks } from '../support/locks';
import { untilReady } from '../support/readiness';
import { RedisServer } from '../support/RedisServer';

interface StoredData {
  readonly ports: readonly number[];
  readonly runIds: readonly string[];
  readonly guardRecords: readonly Readonly<Record<string, string>>[];
  /** The values of the held locks and of a job's run marker, if that commit has jobs. */
  readonly locks: Readonly<Record<string, string>>;
  readonly handover: LeaseHandover;
}

const PREFIX = 'app:';
const FIRST_GUARD_MS = 2_500;
const RAISED_GUARD_MS = 3_000;
const COMMITS = readdirSync(join(__dirname, 'stored')).map((name) => basename(name, '.json'));

/** The ids that depend on the addresses of the masters. */
function idsOf(ports: readonly number[]): readonly string[] {
  const endpoints = ports.map((port) => ({ address: `127.0.0.1:${port}`, db: 0 }));
  const { addressHash, prefixScopedHash, id, members } = createMembership(endpoints, PREFIX, 0);
  return [addressHash, prefixScopedHash, id, ...members];
}

async function runIdOf(server: RedisServer): Promise<string> {
  return /^run_id:(\w+)/m.exec(String(await server.command('INFO', 'server')))?.[1] ?? '';
}

describe('Stored data', () => {
  const locks = useLocks();
  const servers = useServers(3);
  const pick = pickFrom(servers);
  const ownIds = (): readonly string[] => idsOf(servers.map(({ port }) => port));

  /** Returns the data as if that commit had used our servers, and they had been running since. */
  async function load(commit: string): Promise<StoredData> {
    let text = readFileSync(join(__dirname, 'stored', `${commit}.json`), 'utf8');
    const { ports, runIds } = JSON.parse(text) as StoredData;
    const recorded = [...idsOf(ports), ...runIds];
    const own = [...ownIds(), ...(await Promise.all(servers.map(runIdOf)))];
    for (const [index, id] of own.entries()) text = text.replaceAll(recorded[index] ?? '', id);
    return JSON.parse(text) as StoredData;
  }

  /** Only the first two masters get the locks, so that a second holder needs just one of them to forget. */
  async function store(data: StoredData, fields: Readonly<Record<string, string>> = {}): Promise<void> {
    for (const [index, record] of data.guardRecords.entries()) {
      await serverAt(servers, index).command('HSET', GUARD_KEY, ...Object.entries({ ...record, ...fields }).flat());
    }
    for (const server of pick(0, 1)) {
      for (const [key, value] of Object.entries(data.locks)) await server.command('SET', key, value, 'PX', LONG);
    }
  }

  /** The process has a shorter guard than any stored one, so only the masters can tell it of another. */
  async function open(): Promise<{ lock: RedisLock; storedGuardsMs: () => readonly number[] }> {
    const warnings: string[] = [];
    const logger = { warn: (line: string) => warnings.push(line) };
    const lock = await openSettled(locks, servers, { key_prefix: PREFIX, restart_guard: 2_000, logger });
    const storedGuardsMs = (): readonly number[] =>
      warnings.flatMap((line) => /masters have stored (\d+) ms/.exec(line)?.[1] ?? []).map(Number);
    return { lock, storedGuardsMs };
  }

  /** Turns a master into a promoted replica that has missed the locks. The password keeps it from copying anything. */
  async function failOver(server: RedisServer, data: StoredData): Promise<void> {
    const former = await RedisServer.start();
    await former.command('CONFIG', 'SET', 'requirepass', 'secret');
    await server.command('DEL', ...Object.keys(data.locks));
    await server.command('REPLICAOF', '127.0.0.1', former.port);
    await server.command('REPLICAOF', 'NO', 'ONE');
    await former.stop();
  }

  const EVENTS: Readonly<Record<string, (server: RedisServer, data: StoredData) => Promise<unknown>>> = {
    'no failure': async () => {},
    'an empty restart': (server) => server.restartEmpty(),
    'a failover': failOver,
  };

  for (const commit of COMMITS) {
    for (const [event, cause] of Object.entries(EVENTS)) {
      it(`of ${commit} opens whole after ${event}`, async () => {
        const data = await load(commit);
        // Tokens follow the clock, so only a counter that is ahead of it can show that it was kept.
        const highest = 1_000 * (Date.now() + 3_600_000);
        await store(data, { highest: String(highest) });
        await cause(serverAt(servers, 0), data);

        const { lock, storedGuardsMs } = await open();
        expect(await attempt(lock, 'held')).to.be.oneOf([false, 'NO_QUORUM']);
        await untilReady(lock);
        expect(await attempt(lock, 'held')).to.equal(false);
        const hasJob = Object.keys(data.locks).some((key) => key.startsWith(`${PREFIX}job`));
        expect(await oncePer(lock.mutex('job'), LONG, () => 'ran')).to.equal(hasJob ? null : 'ran');
        expect((await lock.acquireLease(null, 'free', LONG, { fencing: true })).fencingToken).to.be.above(highest);
        expect((await (await lock.adoptLease(null, data.handover)).release()).kind).to.equal('released');
        expect(storedGuardsMs()).to.deep.equal([RAISED_GUARD_MS]);

        await lock.close(null);
        await letTimePass(servers, 10 * RAISED_GUARD_MS);
        const later = await open();
        await untilReady(later.lock);
        expect(later.storedGuardsMs(), 'after an idle time').to.deep.equal([RAISED_GUARD_MS]);
      });
    }
  }

  for (const scope of ['all keys', 'one key prefix']) {
    it(`of 481c692 keeps the guard of its entry for ${scope}, if no operator has changed it`, async () => {
      const [addressHash = '', prefixScopedHash = ''] = ownIds();
      const text = JSON.stringify(await load('481c692'));
      await store(
        JSON.parse(scope === 'all keys' ? text : text.replaceAll(addressHash, prefixScopedHash)) as StoredData,
      );
      for (const server of servers) await server.command('HDEL', GUARD_KEY, `guard@${addressHash}`);

      const { lock, storedGuardsMs } = await open();
      await untilReady(lock);
      expect(storedGuardsMs()).to.deep.equal([FIRST_GUARD_MS]);
    });
  }
});

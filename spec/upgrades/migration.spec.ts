import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createMembership } from '../../lib/admission/membership';
import { GUARD_KEY } from '../../lib/protocol/constants';
import { tokenFactory } from '../../lib/protocol/token';
import { attempt, openSettled, pickFrom, serverAt, useServers } from '../support/admission';
import { guardStateOf } from '../support/guardRecords';
import { LONG, useLocks } from '../support/locks';
import { untilReady } from '../support/readiness';
import type { GoldenRecord } from './writeGoldenRecords';

const STORED_GUARD_MS = 2_500;

for (const file of readdirSync(join(__dirname, 'old'))) {
  describe(`The guard record in ${file}, which has no crash vectors,`, () => {
    const locks = useLocks();
    const servers = useServers(3);

    it('keeps a lock that one master has lost, the fencing counter and the guard', async () => {
      const [sample] = JSON.parse(readFileSync(join(__dirname, 'old', file), 'utf8')) as [GoldenRecord];
      const endpoints = servers.map(({ port }) => ({ address: `127.0.0.1:${port}`, db: 0 }));
      const { id, addressHash } = createMembership(endpoints, '', 0);
      const [sampleId = ''] = Object.keys(sample.fields).flatMap((name) => /[0-9a-f]{12}/.exec(name) ?? []);
      const highest = 1000 * (Date.now() + 10 * LONG);
      const fields = Object.entries({ ...sample.fields, highest: String(highest) })
        .flat()
        .map((text) => text.replaceAll(sampleId, addressHash).replaceAll(/\b6000\b/g, String(STORED_GUARD_MS)));
      // The lock was granted by the first two masters, and the first has restarted empty since.
      for (const server of pickFrom(servers)(1, 2)) await server.command('HSET', GUARD_KEY, ...fields);
      await serverAt(servers, 1).command('SET', 'held', tokenFactory('old')(), 'PX', LONG);

      const lock = await openSettled(locks, servers, { restart_guard: 2_000 });
      expect(await attempt(lock, 'held')).to.not.equal(true);
      await untilReady(lock);

      expect(await attempt(lock, 'held')).to.equal(false);
      expect((await lock.acquireLease(null, 'free', 2_000, { fencing: true })).fencingToken).to.be.above(highest);
      expect((await guardStateOf(serverAt(servers, 1)))?.entries[id]?.guardMs).to.equal(STORED_GUARD_MS);
    });
  });
}

/** Runs the recipes that fill a cache on a server that is one, and so evicts keys. */
import { expect } from 'chai';
import { serverAt, useServers } from '../../support/admission';
import { GENEROUS_TIMEOUTS } from '../../support/locks';
import { pageAt } from '../../support/pages';
import { PATIENT_MS } from '../../support/until';
import { Programs } from './programs';

describe('On a server that evicts keys, the recipe', () => {
  const servers = useServers(1, ['--maxmemory', '1gb', '--maxmemory-policy', 'volatile-lru']);
  let programs: Programs;
  before(() => void (programs = new Programs()));
  after(() => programs.remove());

  for (const [name, lastLine] of [
    ['stale-cache.mts', '43 1'],
    ['cache-invalidation.mts', 'after the flight: new price'],
  ] as const) {
    it(`${name} prints what its comment says`, async () => {
      const text = pageAt(`examples/recipes/${name}`)
        .text.replaceAll('6381', String(serverAt(servers, 0).port))
        .replace('{ allow_eviction', `{ ...${JSON.stringify(GENEROUS_TIMEOUTS)}, allow_eviction`);
      const block = { file: 'cache.md', language: 'ts', line: 1, text };
      programs.build([block]);

      expect((await programs.run(block, PATIENT_MS)).output.at(-1)).to.equal(lastLine);
    });
  }
});

import { expect } from 'chai';
import { ConfigParams, Descriptor, RedisLock } from '../../../lib';
import { collectWarnings } from '../../support/locks';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

describe('A set of masters from discovery', () => {
  const masters = useVirtualMasters();
  let hosts: readonly string[];
  let warnings: string[];
  let lock: RedisLock;

  beforeEach(async () => {
    [hosts, warnings] = [['m0', 'm1', 'm2'], []];
    const resolveAll = async (): Promise<readonly ConfigParams[]> =>
      hosts.map((host) => ConfigParams.fromTuples('host', host, 'port', 6379));
    const references = collectWarnings(warnings);
    references.put(Descriptor.fromString('app:discovery:x:y:1.0'), { resolveAll });
    lock = new RedisLock();
    lock.configure({ connection: { discovery_key: 'masters' }, options: { restart_guard: GUARD_MS } });
    lock.setReferences(references);
    await masters.run(lock.open(null));
    masters.at(2).crash();
  });
  afterEach(() => masters.run(lock.close(null)));

  it('keeps its size if discovery returns more masters, and warns of that once', async () => {
    hosts = ['m0', 'm1', 'm2', 'm3', 'm4'];
    await masters.advance(GUARD_MS);

    expect(warnings.filter((warning) => / 3 \D* 5\b/.test(warning))).to.have.lengthOf(1);
    expect(lock.getStatus().masters).to.have.lengthOf(3);
  });

  it('can still name a master that it has replaced, whose vote an error may yet report', async () => {
    const { masterSet } = await lock.mutex('key').session({});
    hosts = ['m0', 'm1', 'm3'];
    await masters.advanceUntil(() => masterSet.masters[2]?.address === 'm3:6379', GUARD_MS);

    expect(masterSet.labelOf('m2:6379')).to.equal('m2:6379');
  });
});
